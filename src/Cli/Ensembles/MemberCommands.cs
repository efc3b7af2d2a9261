using System.CommandLine;
using Coordination.Cli.Authorities;
using Coordination.Cli.Certificates;
using Coordination.Cli.Servers;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli.Ensembles;

internal sealed class ListMembersCommand() : CliCommand("list", "Show the members and their addresses.", "coordination members list")
{
    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        Membership.Show(call, await Membership.ReadAsync(await call.ConnectAsync(cancellationToken), cancellationToken));
        return ExitCodes.Success;
    }
}

/// <summary>Adds a member, or changes the addresses or role of an existing member.</summary>
internal sealed class AddMemberCommand : CliCommand
{
    // A server that the members have rejected can take a minute to try again.
    private static readonly TimeSpan DefaultWait = TimeSpan.FromMinutes(2);

    private readonly Argument<string> _member = new("member")
    {
        Description = "ID=HOST:QUORUM_PORT:ELECTION_PORT, or the member's whole server.N line from zoo.cfg.",
    };

    private readonly Option<int?> _clientPort =
        new("--client-port") { Description = "The member's plain-text client port. Omit it if there is only TLS." };
    private readonly Option<int?> _tlsPort =
        new("--tls-port") { Description = "The member's TLS client port, to list it for clients. All members must run Coordination." };
    private readonly Option<bool> _observer = new("--observer") { Description = "Add a member that does not vote." };
    private readonly Option<bool> _replace = new("--replace") { Description = "Change the addresses or the role of an existing member." };
    private readonly Option<bool> _force = Membership.ForceOption();
    private readonly Option<TimeSpan?> _wait = Formats.DurationOption("--wait", "How long a new voter may take to follow the leader. The default is 2m.");
    private readonly FolderOptions _folder = new();

    public AddMemberCommand()
        : base(
            "add", "Add a member to a running ensemble.",
            "coordination members add 4=zk4.example:2888:3888 --client-port 2181",
            "coordination members add 5=zk5.example:2888:3888 --observer")
    {
        Add(_member);
        Add(_clientPort);
        Add(_tlsPort);
        Add(_observer);
        Add(_replace);
        Add(_force);
        Add(_wait);
        Add(_folder.Authority);
    }

    public override string Remarks => """
        Start the new server first, with a member list that has the current members and itself. 'members prepare' writes its files.
        The ensemble needs reconfigEnabled=true, and you need write permission on /zookeeper/config, which the superuser has.
        """;

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        QuorumMember joining = Membership.Parse(call.Get(_member), call.Get(_clientPort), call.Get(_tlsPort), call.Get(_observer));
        CoordinationClient client = await call.ConnectAsync(cancellationToken);
        QuorumConfiguration current = await Membership.ReadAsync(client, cancellationToken);
        QuorumMember? existing = Admission.IsPending(current, joining.Id) ? null : current.Find(joining.Id);
        if (joining.Equals(existing))
        {
            call.Output.Note(Invariant($"Member {joining.Id} is already in the ensemble."));
            Membership.Show(call, current);
            await FolderLists.RefreshAfterChangeAsync(call, current, cancellationToken);
            await AdministratorContext.AddAsync(call, joining, cancellationToken);
            return ExitCodes.Success;
        }

        QuorumMember[] others = Admission.Without(current, joining.Id);
        if (existing is not null && !call.Get(_replace))
            throw new CliException(
                ExitCodes.Conflict, Invariant($"Member {joining.Id} already exists as {existing}. Choose another id, or pass --replace."));
        if (Array.Find(others, other => Membership.Listeners(other).Intersect(Membership.Listeners(joining)).Any()) is { } clash)
            throw new CliException(ExitCodes.Conflict, Invariant($"Member {clash.Id} already uses one of these addresses: {clash}."));
        if (joining is { ClientAddress: null, SecureClientAddress: null } && current.Members.All(static member => member.ClientAddress is not null))
            throw CliException.Usage("The other members list a client port, so this one needs one too. Pass --client-port.");
        if (existing is null && joining.SecureClientAddress is null && others.All(static member => member.SecureClientAddress is not null))
            throw CliException.Usage("The other members list a TLS port, so this one needs one too. Pass --tls-port.");

        await CheckAgainstFolderAsync(call, joining, others, isNew: existing is null, cancellationToken);
        bool isNewVoter = existing is null && joining.IsParticipant;
        bool needsAdmission = isNewVoter && !call.Get(_force) && await ChangeGuard.NeedsAdmissionAsync(call, current, joining, cancellationToken);
        QuorumConfiguration changed = needsAdmission
            ? await new Admission(call, client, joining, call.Get(_wait) ?? DefaultWait).RunAsync(current, cancellationToken)
            : await Membership.ChangeAsync(call, client, current, [.. others, joining], call.Get(_force), cancellationToken);
        Membership.ShowChanged(call, changed);
        call.Output.Note(Invariant($"Added member {joining.Id}. Check with 'coordination status' that it follows the leader."));
        await FolderLists.RefreshAfterChangeAsync(call, changed, cancellationToken);
        if (existing is null)
            await AdministratorContext.AddAsync(call, joining, cancellationToken);
        else
            await AdministratorContext.MoveAsync(call, existing, joining, others, cancellationToken);
        if (existing is not null && (existing.ClientAddress, existing.SecureClientAddress) != (joining.ClientAddress, joining.SecureClientAddress))
            call.Output.Warning(
                Invariant($"If member {joining.Id} is a Coordination server, it keeps its current client ports until you restart it."));
        if (joining.ClientAddress is { } plain && ClientSettings.UsesTls(await call.Connection.GetSettingsAsync(cancellationToken)))
            call.Output.Warning(Invariant($"Member {joining.Id} accepts clients without TLS on port {plain.Port} from its next start."));
        return ExitCodes.Success;
    }

    /// <summary>The server would join with swapped ports, but could not take part in an election.</summary>
    private static string? FindSwappedPorts(EnsembleFolder folder, QuorumMember joining)
    {
        QuorumAddress given = joining.Addresses[0];
        string swapped = Invariant($"{new HostPort(given.Host, given.ElectionPort)}:{given.QuorumPort}");
        string? prepared = MemberFolder.Find(folder.Location, MemberFolder.NameOf(joining.Id))?.Setting(Invariant($"server.{joining.Id}"));
        return prepared?.StartsWith($"{swapped}:", StringComparison.OrdinalIgnoreCase) == true
            ? Invariant($"The ports are swapped: server {joining.Id} was prepared as {swapped}.")
            : null;
    }

    private async Task CheckAgainstFolderAsync(Invocation call, QuorumMember joining, QuorumMember[] others, bool isNew, CancellationToken cancellationToken)
    {
        string? problem;
        try
        {
            EnsembleFolder folder = await _folder.OpenAsync(call, cancellationToken);
            problem = await new RetiredRoots(folder).FindAsync(call.Connection, joining, others, cancellationToken);
            problem ??= isNew ? FindSwappedPorts(folder, joining) : null;
        }
        catch (Exception e) when (e is CliException or IOException or UnauthorizedAccessException)
        {
            // This command needs no folder, so one that is unreadable or belongs to another ensemble is no reason to refuse.
            return;
        }

        if (problem is null)
            return;
        if (!call.Get(_force))
            throw ChangeGuard.RejectionError(problem);
        call.Output.Warning(problem);
    }
}

internal sealed class RemoveMemberCommand : CliCommand
{
    private readonly Argument<long> _id = new("id") { Description = "The member's id." };
    private readonly Option<bool> _force = Membership.ForceOption();

    public RemoveMemberCommand()
        : base("remove", "Remove a member from a running ensemble.", "coordination members remove 4") => AddAll(_id, _force);

    public override string Remarks => "The server keeps following the leader, without a vote, until you stop it.";

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        long id = call.Get(_id);
        CoordinationClient client = await call.ConnectAsync(cancellationToken);
        QuorumConfiguration current = await Membership.ReadAsync(client, cancellationToken);
        QuorumMember[] others = Admission.Without(current, id);
        if (others.Length == current.Members.Count)
            throw new CliException(ExitCodes.NotFound,
                Invariant($"There is no member {id}. The members are {string.Join(", ", current.Members.Select(static m => m.Id))}."));

        if (!Array.Exists(others, static member => member.IsParticipant))
            throw new CliException(ExitCodes.Rejected, Invariant($"Member {id} is the last voter, so it cannot be removed."));

        QuorumConfiguration changed = await Membership.ChangeAsync(call, client, current, others, call.Get(_force), cancellationToken);
        Membership.ShowChanged(call, changed);
        call.Output.Note(Invariant($"Removed member {id}. You can now stop it."));
        await FolderLists.RefreshAfterChangeAsync(call, changed, cancellationToken);
        if (current.Find(id) is { } leaving)
            await AdministratorContext.RemoveAsync(call, leaving, cancellationToken);
        return ExitCodes.Success;
    }
}
