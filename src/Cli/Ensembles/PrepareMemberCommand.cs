using System.CommandLine;
using Coordination.Cli.Authorities;
using Coordination.Cli.Certificates;
using Coordination.Cli.Servers;
using Coordination.Protocol;

namespace Coordination.Cli.Ensembles;

/// <summary>Writes the folder of a new member. It changes neither the ensemble nor an existing file.</summary>
internal sealed class PrepareMemberCommand : CliCommand
{
    private readonly Argument<string> _member = new("member") { Description = "ID=HOST:QUORUM_PORT:ELECTION_PORT, as for 'members add'." };
    private readonly Option<int?> _tlsPort = new("--tls-port") { Description = "The TLS port for clients." };
    private readonly Option<int?> _adminPort = new("--admin-port") { Description = "The HTTPS port of the AdminServer." };
    private readonly FolderOptions _folder = new();

    public PrepareMemberCommand()
        : base(
            "prepare", "Write the files and certificate of a new member of an ensemble from 'init'.",
            "coordination members prepare 4=zk4.example:2888:3888", "coordination members prepare 4=127.0.0.1:2891:3891 --tls-port 2284") =>
        AddAll([_member, _tlsPort, _adminPort, .. _folder.All]);

    public override string Remarks => """
        The member gets the settings and ports of a current member. On a shared host, it gets the next ports.
        Start it, and then run 'coordination members add'.
        """;

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        QuorumMember joining = Membership.Parse(call.Get(_member), clientPort: null, call.Get(_tlsPort), isObserver: false);
        EnsembleFolder folder = await _folder.OpenAsync(call, cancellationToken);
        RequireUsable(folder);
        using CertificateAuthority authority = folder.OpenMemberAuthority();

        QuorumConfiguration current = await Membership.ReadAsync(await call.ConnectAsync(cancellationToken), cancellationToken);
        if (current.Find(joining.Id) is { } existing)
            throw new CliException(ExitCodes.Conflict, Invariant($"Member {joining.Id} already exists as {existing}. Choose another id."));
        string directory = Path.Combine(folder.Location, MemberFolder.NameOf(joining.Id));
        if (Path.Exists(directory))
            throw new CliException(ExitCodes.Conflict, $"{directory} already exists. Choose another id, or move it away if no server uses it.");

        var member = new NewMember(folder, current, joining, call.Get(_adminPort));
        EnsembleFiles.Create(folder.Location, member.Compose(authority));
        foreach (string file in member.MissingFiles)
            call.Output.Warning($"The settings name {member.ConfigDirectory}/{file}, which 'init' did not write. Provide it before you start the member.");
        foreach (string setting in member.ForeignAddresses)
            call.Output.Warning($"The setting {setting} was copied from another host. Give it an address of {member.Host} before you start the member.");
        call.Output.Result(
            new
            {
                joining.Id,
                member.Host,
                member.Ports,
                Configuration = Path.Combine(directory, "zoo.cfg"),
                member.DataDirectory,
                CertificateExpiry = Formats.Time(authority.CertificateExpiry),
            },
            NextSteps(member, directory, call.Connection.Request.Context));
        return ExitCodes.Success;
    }

    private static void RequireUsable(EnsembleFolder folder)
    {
        if (folder.SecretsCommand is not null)
            throw CliException.Usage("A pod needs no files of its own. Raise 'replicas' in the chart's values, and run 'coordination members add'.");

        // Only the servers' certificates show that the member list and the folder belong to one ensemble.
        if (folder.Servers.Tls != true)
            throw CliException.Usage($"Connect with TLS, as the ensemble's administrator. Pass its {EnsembleFiles.Context} as --context.");

        // The last step does not update the folder of a server that has not joined, which would then keep trusting the old keys.
        if (Replacement.Find(folder) is not null)
            throw new CliException(ExitCodes.Conflict, "The authorities are being replaced. Complete 'coordination authority finish' first.");
    }

    private static IEnumerable<string> NextSteps(NewMember member, string directory, string? context)
    {
        yield return Invariant($"Created {directory}. Member {member.Line.Id} will accept clients on {new HostPort(member.Host, member.Ports.Client)}.");
        yield return "";
        if (!member.RunsInPlace)
        {
            yield return "Copy its files to its host. Keep their permissions, and give them to the server's user:";
            yield return $"  the files in {ShellWord.Quote(directory)} to {member.ConfigDirectory} on {member.Host}";
            yield return $"  the files in {ShellWord.Quote(Path.Combine(directory, "data"))} to {member.DataDirectory} on {member.Host}";
            yield return "";
        }

        yield return member.RunsInPlace ? "Start it in its own terminal:" : "Start it on its host:";
        yield return $"  coordination serve {ShellWord.Quote($"{member.ConfigDirectory}/zoo.cfg")}";
        yield return "";
        yield return "Then add it to the ensemble:";
        yield return $"  coordination members add {ShellWord.Quote(Invariant($"{member.Line.Id}={member.Line}").Replace(":participant", "", StringComparison.Ordinal))}"
            + (context is null ? "" : $" --context {ShellWord.Quote(context)}");
    }
}
