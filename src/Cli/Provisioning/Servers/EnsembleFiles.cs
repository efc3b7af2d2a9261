using System.Security.Cryptography;
using System.Text;
using Coordination.Cli.Certificates;
using Coordination.Protocol;

namespace Coordination.Cli.Servers;

/// <summary>
/// Writes the files of a secure ensemble. One certificate authority signs the members' and the administrator's certificates, and a second
/// one signs the applications', so that an application cannot access the quorum ports or the AdminServer.
/// </summary>
internal static class EnsembleFiles
{
    public const string Context = "context.json";
    public const string ApplicationSettings = "app/appsettings.json";
    public const string Administrator = "CN=admin";

    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    public static string MemberIgnoreRules => KeyFile.Patterns("member.pem", "secret", "data");

    /// <inheritdoc cref="Write(string, Func{CertificateAuthority, CertificateAuthority, Dictionary{string, string}})"/>
    public static DateTimeOffset Write(EnsemblePlan plan, string directory) =>
        Write(directory, (members, clients) => Compose(plan, directory, members, clients));

    /// <summary>Writes either all of the files or none, and never overwrites an existing file.</summary>
    /// <param name="compose">Returns the files besides the authorities and the administrator's certificate, given the members' and the clients' authority.</param>
    /// <returns>When the certificates expire.</returns>
    public static DateTimeOffset Write(string directory, Func<CertificateAuthority, CertificateAuthority, Dictionary<string, string>> compose)
    {
        using var members = new CertificateAuthority(CertificateAuthority.MembersName);
        using var clients = new CertificateAuthority(CertificateAuthority.ClientsName);
        var files = new Dictionary<string, string>(compose(members, clients), StringComparer.Ordinal)
        {
            ["ca.pem"] = members.RootPem,
            ["admin.pem"] = members.Issue(Administrator),
            ["authority/.gitignore"] = KeyFile.Patterns("members.pem", "clients.pem"),
            ["authority/members.pem"] = members.SecretPem,
            ["authority/clients.pem"] = clients.SecretPem,
        };
        string[] entries = [.. files.Keys.Select(name => Path.Combine(directory, name.Split('/')[0])).Distinct(StringComparer.Ordinal)];
        if ((File.Exists(directory) ? directory : Array.Find(entries, Path.Exists)) is { } existing)
            throw new CliException(ExitCodes.Conflict,
                $"{existing} already exists, and init never overwrites. Choose another directory. Nothing was changed.");

        Create(directory, files);

        // The directory may be a project with a .gitignore of its own.
        KeyFile.Ignore(Path.Combine(directory, "admin.pem"));
        return members.CertificateExpiry;
    }

    /// <summary>Creates either all of the files or none. Only their owner can read them.</summary>
    public static void Create(string directory, Dictionary<string, string> files)
    {
        List<string> written = [];
        try
        {
            foreach ((string name, string text) in files)
            {
                string path = Path.Combine(directory, name);
                CreateDirectory(Path.GetDirectoryName(path)!, written);
                using FileStream file = PrivateFile.Create(path);
                written.Add(path);
                file.Write(Encoding.UTF8.GetBytes(text));
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            written.Reverse();
            written.ForEach(Delete);
            throw new CliException(ExitCodes.DiskFailed, $"Cannot write the ensemble's files. {e.Message}", e);
        }
    }

    private static Dictionary<string, string> Compose(
        EnsemblePlan plan, string directory, CertificateAuthority members, CertificateAuthority clients)
    {
        var files = new Dictionary<string, string>(StringComparer.Ordinal)
        {
            [Context] = ContextFile.Format(
                new() { Server = plan.ConnectionString, Admin = plan.AdminUrls, TlsCa = "ca.pem", TlsCert = "admin.pem" }),
            ["app/.gitignore"] = KeyFile.Patterns("app.pem"),
            ["app/ca.pem"] = members.RootPem,
            ["app/app.pem"] = clients.Issue("CN=app"),
            [ApplicationSettings] = SettingsOf(plan, Path.Combine(directory, "app")),
        };
        string secret = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)) + "\n";
        foreach (PlannedMember member in plan.Members)
        {
            files[$"{member.Folder}/.gitignore"] = MemberIgnoreRules;
            files[$"{member.Folder}/zoo.cfg"] = ConfigurationOf(member, plan);
            files[$"{member.Folder}/member.pem"] = members.Issue($"CN={member.Folder}", EnsemblePlan.NamesOf(member.Host));
            files[$"{member.Folder}/members-ca.pem"] = members.RootPem;
            files[$"{member.Folder}/clients-ca.pem"] = clients.RootPem + members.RootPem;
            files[$"{member.Folder}/secret"] = secret;
            files[$"{member.Folder}/data/myid"] = Invariant($"{member.Id}\n");
            files[$"{member.Folder}/data/initialize"] = "";
        }

        return files;
    }

    private static string SettingsOf(EnsemblePlan plan, string folder)
    {
        var tls = new { Enabled = true, AuthoritiesFile = Path.Combine(folder, "ca.pem"), CertificateFile = Path.Combine(folder, "app.pem") };

        // Both keys, so that this file overrides whichever one the application's own appsettings.json uses.
        var settings = new { ConnectionStrings = new { Coordination = plan.ConnectionString }, Coordination = new { plan.ConnectionString, Tls = tls } };
        return JsonText.Format(settings, isIndented: true, keepsNames: true) + "\n";
    }

    private static string ConfigurationOf(PlannedMember member, EnsemblePlan plan)
    {
        string keys = member.ConfigDirectory;
        string Loopback(string key) => member.IsLoopback ? $"\n{key}={member.Host}" : "";

        // Many machines resolve their own name to a loopback address. A single member would not notice that until others try to join.
        string listening = plan.Members is [{ IsLoopback: false }] ? "\nquorumListenOnAllIPs=true" : "";
        IEnumerable<string> servers = plan.Members.Select(static other =>
            Invariant($"server.{other.Id}={new QuorumAddress(other.Host, other.Ports.Quorum, other.Ports.Election)}"));
        return Invariant($"""
            # Member {member.Id} of {plan.Members.Count}. The server rewrites this file when the members change.
            dataDir={member.DataDirectory}
            tickTime=2000
            initLimit=10
            syncLimit=5

            # A member that has lost its data does not vote. The file "initialize" in dataDir allows the first start.
            db.autocreate=no

            # One day of history for "coordination restore --to".
            coordination.retainHistoryInMinutes=1440

            # Writes that exceed a limit from "coordination quota set" are rejected.
            enforceQuota=true

            # A znode with the open ACL is governed by its nearest ancestor with another ACL. "coordination app add" needs this.
            coordination.inheritAcls=true

            # Clients need TLS and a certificate. There is no plain-text port.
            secureClientPort={member.Ports.Client}{Loopback("secureClientPortAddress")}
            ssl.keyStore.location={keys}/member.pem
            ssl.trustStore.location={keys}/clients-ca.pem
            ssl.clientAuth=need
            client.certReload=true
            enforce.auth.enabled=true
            enforce.auth.schemes=x509
            X509AuthenticationProvider.superUser={Administrator}
            coordination.superUserTrustStore={keys}/members-ca.pem
            coordination.ensembleSecretFile={keys}/secret
            4lw.commands.whitelist=srvr,ruok,mntr,conf

            # The AdminServer admits only the administrator and the members. Only the administrator may run its protected commands.
            admin.serverPort={member.Ports.Admin}{Loopback("admin.serverAddress")}
            admin.forceHttps=true
            admin.needClientAuth=true
            coordination.adminUsers=super
            admin.rateLimiterIntervalInMS=0

            # Members authenticate each other with TLS.
            sslQuorum=true{listening}
            ssl.quorum.keyStore.location={keys}/member.pem
            ssl.quorum.trustStore.location={keys}/members-ca.pem
            sslQuorumReloadCertFiles=true
            reconfigEnabled=true
            standaloneEnabled=false
            {string.Join('\n', servers)}

            """);
    }

    private static void CreateDirectory(string path, List<string> created)
    {
        if (Directory.Exists(path))
            return;
        if (Path.GetDirectoryName(path) is { } parent)
            CreateDirectory(parent, created);
        if (OperatingSystem.IsWindows())
            Directory.CreateDirectory(path);
        else
            Directory.CreateDirectory(path, OwnerOnly);
        created.Add(path);
    }

    private static void Delete(string path)
    {
        if (Directory.Exists(path))
            Directory.Delete(path);
        else
            File.Delete(path);
    }
}
