using System.CommandLine;
using System.Security.Cryptography.X509Certificates;
using Coordination.Cli.Applications;
using Coordination.Cli.Servers;
using Coordination.Client;
using Coordination.Server.Storage;

namespace Coordination.Cli.Certificates;

/// <summary>The options that locate an <see cref="EnsembleFolder"/>.</summary>
internal sealed class FolderOptions
{
    public const string DirectoryName = "--directory";

    public Option<string> Authority { get; } =
        new("--authority") { Description = "The folder 'authority' from 'init', if you moved it.", HelpName = "directory" };

    public Option<string> Directory { get; } =
        new(DirectoryName) { Description = "The folder that 'init' wrote. The default is the folder of your certificate.", HelpName = "directory" };

    public IEnumerable<Option> All => [Directory, Authority];

    public async Task<EnsembleFolder> OpenAsync(Invocation call, CancellationToken cancellationToken)
    {
        ConnectionContext settings = await call.Connection.GetSettingsAsync(cancellationToken);
        string directory = call.Get(Directory) is { } given
            ? call.ResolveFile(given)
            : Path.GetDirectoryName(settings.TlsCert) ?? call.Terminal.WorkingDirectory;
        string authority = call.Get(Authority) is { } moved ? call.ResolveFile(moved) : Path.Combine(directory, "authority");
        var folder = new EnsembleFolder(settings, directory, authority);
        folder.RequireSameEnsemble();
        return folder;
    }

    /// <summary>Returns null for a folder that is unreadable or belongs to another ensemble.</summary>
    public async Task<EnsembleFolder?> TryOpenAsync(Invocation call, CancellationToken cancellationToken)
    {
        try
        {
            return await OpenAsync(call, cancellationToken);
        }
        catch (Exception e) when (e is CliException or IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}

/// <summary>The folder that <c>init</c> wrote, with the certificate authorities and the files of each certificate's holder.</summary>
internal sealed class EnsembleFolder(ConnectionContext settings, string directory, string authority)
{
    /// <summary>The settings with which a client reaches the servers, without the administrator's credentials.</summary>
    public ConnectionContext Servers { get; } = new()
    {
        Server = settings.Hosts,
        Tls = ClientSettings.UsesTls(settings),
        TlsCa = settings.TlsCa,
        TlsServerName = settings.TlsServerName,
        MaxRequestSize = settings.MaxRequestSize,
    };

    public RevocationFiles Revocations => new(Path.Combine(directory, "revoked"));

    public bool HasAuthority => File.Exists(ClientAuthorityFile);

    public string AdministratorFile => Path.Combine(directory, "admin.pem");

    public string InitialApplicationFile => Path.Combine(directory, "app", "app.pem");

    public IEnumerable<string> MemberNames => Directory.Exists(directory)
        ? Directory.EnumerateDirectories(directory, "member-*").Select(static path => Path.GetFileName(path)).Order(StringComparer.Ordinal)
        : [];

    /// <summary>The file with the root that issues the certificates of the members and the administrator.</summary>
    public string RootFile => Path.Combine(directory, "ca.pem");

    /// <summary>Whether the connection and the folder both have roots, so that <see cref="RequireSameEnsemble()"/> can compare them.</summary>
    public bool VerifiesServers => Servers is { Tls: true, TlsCa: not null } && File.Exists(RootFile);

    public string Location => directory;

    public string ClientAuthorityFile => Path.Combine(authority, "clients.pem");

    public string MemberAuthorityFile => Path.Combine(authority, "members.pem");

    /// <summary>The roots of the authorities that were replaced, without their keys.</summary>
    public string RetiredRootsFile => Path.Combine(authority, CertificateAuthority.RetiredFileName);

    public string ReplacementDirectory => Path.Combine(authority, "replacement");

    /// <summary>The folders that are handed to applications, people and backup jobs.</summary>
    public IEnumerable<string> ClientDirectories =>
        [.. Subdirectories("apps"), .. Subdirectories("people"), .. Subdirectories("backup"), Path.Combine(directory, "app")];

    public IEnumerable<string> BackupNames => Subdirectories("backup").Select(static path => Path.GetFileName(path));

    /// <summary>The settings with which a client reaches the AdminServers, without credentials.</summary>
    public ConnectionContext AdminServers => Servers with { Admin = settings.Admin };

    /// <summary>The command that writes the chart's Secrets from this folder, or null if the members run on machines.</summary>
    public string? SecretsCommand =>
        Directory.Exists(Path.Combine(directory, ChartFiles.MemberFolder)) ? $"{ChartFiles.ApplyCommand} {ShellWord.Quote(directory)}" : null;

    /// <summary>Returns the name of the folder from which a running member gets its files.</summary>
    public string SourceOf(string member) => SecretsCommand is null ? member : ChartFiles.MemberFolder;

    public EnsembleFolder With(ConnectionContext other) => new(other, directory, authority);

    public string BackupFile(string name) => Path.Combine(directory, "backup", name, $"{name}.pem");

    public string MemberFile(string name) => Path.Combine(directory, name, "member.pem");

    public string ApplicationFile(string name) => Path.Combine(directory, "apps", name, $"{name}.pem");

    public string PersonFile(string name) => Path.Combine(directory, "people", name, $"{name}.pem");

    public void RequireSameEnsemble()
    {
        if (settings.TlsCa is { } trusted && File.Exists(RootFile) && !ShareRoot(trusted, RootFile))
            throw CliException.Usage($"{directory} belongs to another ensemble than {settings.Hosts}. Pass its own folder as --directory.");
    }

    /// <summary>Throws if the certificate comes from the <c>init</c> of another ensemble, where revoking it here would have no effect.</summary>
    public void RequireSameEnsemble(X509Certificate2 certificate)
    {
        bool isFromInit = certificate.Issuer.StartsWith("CN=Coordination ", StringComparison.Ordinal);
        string[] trustStores = [.. MemberNames.Select(name => Path.Combine(directory, name, "clients-ca.pem")).Where(File.Exists)];
        if (isFromInit && trustStores.Length > 0 && !trustStores.SelectMany(CertificateFile.ReadAll).Any(root => root.Subject == certificate.Issuer))
            throw CliException.Usage($"The certificate belongs to another ensemble than {settings.Hosts}. Nothing was changed.");
    }

    /// <summary>Loads the authority of the members and the administrator. It needs no server, because their certificates may have expired.</summary>
    public CertificateAuthority OpenMemberAuthority()
    {
        string file = RequireAuthority(MemberAuthorityFile);
        return ShareRoot(file, RootFile)
            ? CertificateAuthority.Load(file)
            : throw CliException.Usage($"{file} belongs to another ensemble than {RootFile}. Nothing was changed.");
    }

    /// <summary>Loads the authority of applications and people, and checks that the servers accept a certificate from it.</summary>
    public async Task<CertificateAuthority> OpenClientAuthorityAsync(Invocation call, CancellationToken cancellationToken)
    {
        string file = RequireAuthority(ClientAuthorityFile);
        if (Servers.Tls != true)
            throw CliException.Usage("A certificate needs TLS. Connect to the servers' secure port.");

        DirectoryInfo temporary = Directory.CreateTempSubdirectory("coordination-");
        try
        {
            string trial = Path.Combine(temporary.FullName, "trial.pem");
            using (var issuer = CertificateAuthority.Load(file))
                PrivateFile.Write(trial, issuer.Issue("CN=authority check"));
            CoordinationOptions options = ClientSettings.ToOptions(Servers with { TlsCert = trial, ConnectTimeout = settings.ConnectTimeout });
            await using CoordinationClient client = ClientSettings.CreateClient(options);
            bool? isAccepted = await AccessTrial.RunAsync(
                async () => ServerFeature.HasAnswer(await client.GetEnsembleStatusAsync(new() { Timeout = options.ConnectTimeout }, cancellationToken)),
                async () => ServerFeature.HasAnswer(await ServerFeature.ReadStatusAsync(call, cancellationToken)));
            return (isAccepted ?? throw ServerFeature.NoAnswer($"the ensemble accepts a certificate from {file}"))
                ? CertificateAuthority.Load(file)
                : throw CliException.Usage($"No server accepts a certificate from {file}, so it belongs to another ensemble. Nothing was changed.");
        }
        finally
        {
            temporary.Delete(recursive: true);
        }
    }

    private string[] Subdirectories(string name) =>
        Path.Combine(directory, name) is var parent && Directory.Exists(parent) ? [.. Directory.GetDirectories(parent).Order(StringComparer.Ordinal)] : [];

    private static bool ShareRoot(string left, string right) => CertificateFile.ReadAll(left).Intersect(CertificateFile.ReadAll(right)).Any();

    private static string RequireAuthority(string file) => PathAccess.FileExists(file)
        ? file
        : throw CliException.Usage(
            $"Cannot issue a certificate, because {file} does not exist. Pass --directory with the folder that 'coordination init' wrote, or "
            + "--authority if you moved its keys. For an application with its own credentials, use 'app add --identity'.");
}
