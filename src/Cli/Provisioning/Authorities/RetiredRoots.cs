using System.Security.Cryptography.X509Certificates;
using Coordination.Cli.Certificates;
using Coordination.Cli.Servers;
using Coordination.Protocol;

namespace Coordination.Cli.Authorities;

/// <summary>Finds servers that still trust replaced authorities, because they were not members during the replacement.</summary>
internal sealed class RetiredRoots(EnsembleFolder folder)
{
    private const string Consequence = "so it would admit a superuser made with the old keys";
    private const string Remedy = $"Replace its {TrustFile.Members} and {TrustFile.Clients} with a current member's, in its folder and on its host.";

    private readonly X509Certificate2[] _retired = Read(folder);

    /// <summary>Warns if a member's folder has retired roots.</summary>
    public void WarnAbout(string name, Output output)
    {
        if (InFolder(name) is { } problem)
            output.Warning($"{problem} If no server will use the folder, delete it.");
    }

    /// <summary>Describes the evidence that a joining server has retired roots, or returns null. Its own answer outranks its folder.</summary>
    public async Task<string?> FindAsync(Connection connection, QuorumMember joining, QuorumMember[] others, CancellationToken cancellationToken)
    {
        (string name, string host) = (MemberFolder.NameOf(joining.Id), joining.Addresses[0].Host);
        bool hasFolder = MemberFolder.Find(folder.Location, name)?.HasCertificateFor(host) == true;

        // The folder may have been moved to its host. Another member's has the usual port, and a certificate from the same authority.
        IEnumerable<MemberFolder?> models = (hasFolder ? [joining] : others).Select(each => MemberFolder.Find(folder.Location, MemberFolder.NameOf(each.Id)));
        if (models.OfType<MemberFolder>().FirstOrDefault() is not { AdminPort: { } port } model)
            return null;

        string certificate = model.PathOf("member.pem");
        bool isCrossSigned = CertificateFile.ReadAll(certificate).Count > 1;
        if (_retired.Length == 0 && !isCrossSigned)
            return null;

        ConnectionContext settings = await connection.GetSettingsAsync(cancellationToken);
        ConnectionContext target = folder.Servers with { Admin = $"https://{new HostPort(host, port)}", ConnectTimeout = settings.ConnectTimeout };
        await using Connection member = connection.With(target with { TlsCert = certificate });
        await using Connection administrator = connection.With(target with { TlsCert = folder.AdministratorFile });

        // Both certificates are from one authority, but only the member's has a chain to the earlier roots.
        bool canCompare = isCrossSigned && settings.TlsCert == folder.AdministratorFile;
        Task<bool?> CompareAsync() => AccessTrial.RunAsync(
            async () => await AcceptsAsync(administrator, cancellationToken) != false, async () => await AcceptsAsync(member, cancellationToken) == true);
        if (canCompare && await CompareAsync() == false)
            return Invariant($"Server {joining.Id} trusts only retired roots, {Consequence}. {Remedy}");

        if ((await TrustSurvey.ReadAsync(administrator, cancellationToken)).Members is not [var report] || report.ServerId != joining.Id)
            return hasFolder ? InFolder(name) : null;
        return report.AllRoots().Concat(report.SuperuserRoots()).Any(IsRetired)
            ? Invariant($"Server {joining.Id} still trusts retired roots, {Consequence}. {Remedy}")
            : null;
    }

    /// <summary>Leaves out the roots of a replacement in progress, which every member still needs.</summary>
    private static X509Certificate2[] Read(EnsembleFolder folder)
    {
        X509Certificate2Collection inUse = Replacement.Find(folder)?.OldRoots ?? [];
        return [.. TrustFile.Read(folder.RetiredRootsFile).Where(root => !TrustFile.Has(inUse, root))];
    }

    /// <summary>Whether the AdminServer accepts the connection's certificate, or null if that is unknown.</summary>
    private static async Task<bool?> AcceptsAsync(Connection connection, CancellationToken cancellationToken)
    {
        Uri url = (await connection.RequireAdminUrlsAsync(cancellationToken))[0];
        using HttpClient http = await connection.CreateAdminClientAsync(cancellationToken);
        http.Timeout = (await connection.CreateOptionsAsync(cancellationToken)).ConnectTimeout;
        try
        {
            (await http.GetAsync(new Uri(url, "commands/ruok"), cancellationToken)).Dispose();
            return true;
        }
        catch (HttpRequestException e)
        {
            return e.HttpRequestError is HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError ? null : false;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return null;
        }
    }

    private bool IsRetired(X509Certificate2 root) => TrustFile.Has(_retired, root);

    private string? InFolder(string name)
    {
        string directory = Path.Combine(folder.Location, name);
        if (!HasRetired(Path.Combine(directory, TrustFile.Members)) && !HasRetired(Path.Combine(directory, TrustFile.Clients)))
            return null;

        string problem = $"The member in {directory} has retired roots, {Consequence}. {Remedy} Keep any roots that you added yourself.";
        if (CertificateFile.TryDescribe(folder.MemberFile(name)) is null)
            return problem;

        using X509Certificate2 certificate = CertificateFile.Read(folder.MemberFile(name));
        return CertificateAuthority.AnyHasIssued([.. _retired], certificate)
            ? $"{problem} It also needs a new certificate, from 'coordination cert issue {name} --host HOST'."
            : problem;
    }

    private bool HasRetired(string file)
    {
        try
        {
            return _retired.Length > 0 && TrustFile.Read(file).Any(IsRetired);
        }
        catch (Exception e) when (e is CliException or IOException or UnauthorizedAccessException)
        {
            // A damaged file in an unused folder must not fail a command that has done its work.
            return false;
        }
    }
}
