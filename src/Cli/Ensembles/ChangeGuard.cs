using System.Net;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Doctor;

namespace Coordination.Cli.Ensembles;

/// <summary>
/// Rejects a membership change if the new voter is not running, or if the ensemble could no longer tolerate a failure. The servers
/// themselves check only that a majority of the new voters is running.
/// </summary>
internal static class ChangeGuard
{
    /// <summary>Throws if the change is unsafe. The current and the requested member lists must differ in at most one member.</summary>
    public static async Task RequireSafeAsync(
        Invocation call, QuorumConfiguration current, QuorumConfiguration wanted, CancellationToken cancellationToken)
    {
        EnsembleStatus status = await GetStatusAsync(call, Voters(wanted).Except(Voters(current)).FirstOrDefault(), cancellationToken);

        // Without reconfiguration, the list has no version, and the members' files may differ.
        if (current.Version != 0)
            RequireAddressesInUse(current.Members.Intersect(wanted.Members), status);
        if (await CheckAsync(current, wanted, status, cancellationToken) is { } warning)
            call.Output.Warning(warning);
    }

    /// <summary>Whether a new voter needs an <see cref="Admission"/>. Throws if that could not succeed, or would be unsafe.</summary>
    public static async Task<bool> NeedsAdmissionAsync(Invocation call, QuorumConfiguration current, QuorumMember joining, CancellationToken cancellationToken)
    {
        EnsembleStatus status = await GetStatusAsync(call, joining, cancellationToken);
        if (current.IsHierarchical || MemberReports.InSync(status) is not { } inSync)
            return false;

        bool mayBeRejected = !inSync.Contains(joining.Id) && status.Leader!.Diagnostics.GetValueOrDefault("setting.memberAuthentication") == "yes";
        if (!mayBeRejected && !Admission.IsPending(current, joining.Id))
            return false;

        if (current.Version != 0)
            RequireAddressesInUse(Admission.Without(current, joining.Id), status);
        return await ProbeAsync(joining, Voters(current), cancellationToken) is { } problem ? throw RejectionError(problem) : true;
    }

    public static CliException RejectionError(string reason) =>
        new(ExitCodes.CheckFailed, $"The members were not changed. {reason} To make the change anyway, pass --force.");

    /// <summary>Throws if the change is unsafe, and returns a warning if the tool cannot tell which voters are running.</summary>
    public static async Task<string?> CheckAsync(
        QuorumConfiguration current, QuorumConfiguration wanted, EnsembleStatus status, CancellationToken cancellationToken)
    {
        (QuorumMember[] before, QuorumMember[] after) = (Voters(current), Voters(wanted));
        QuorumMember? changed = after.Except(before).FirstOrDefault();
        if (changed is null && before.Length == after.Length)
            return null;

        // If only one server is reachable and no election port answers, the tool is probably connected through a tunnel. Unless the leader
        // reports which followers are in sync, the other voters cannot be checked, so assume that they are running.
        bool isTunnel = status.Leader?.Diagnostics.ContainsKey("in_sync") != true
            && status.Servers.Count(static server => server.Role != ServerRole.Unreachable) == 1
            && !await AnyAcceptsAsync(before, cancellationToken);
        bool[] responses = await Task.WhenAll(before.Select(async voter => isTunnel || await IsRunningAsync(voter, status, cancellationToken)));
        HashSet<long> running = [.. before.Where((_, i) => responses[i]).Select(static voter => voter.Id)];
        int spareBefore = running.Count - Majority(before);

        // Probe a voter that is new or moves to another host. Skip one that only changes ports: it opens them after the change.
        if (changed is not null
            && (!current.IsParticipant(changed.Id) || current.Find(changed.Id)!.Addresses[0].Host != changed.Addresses[0].Host))
        {
            string? problem = isTunnel ? null : await ExamineAsync(changed, before, status, cancellationToken);
            if (problem is not null && !current.IsParticipant(changed.Id))
                throw RejectionError(problem);
            _ = problem is null ? running.Add(changed.Id) : running.Remove(changed.Id);
        }

        long[] missing = [.. after.Select(static voter => voter.Id).Except(running)];
        int spare = after.Length - missing.Length - Majority(after);
        if (spare < Math.Clamp(spareBefore, 0, 1))
        {
            throw RejectionError(
                Invariant($"Afterwards, {after.Length - missing.Length} of {Formats.Count(after.Length, "voter")} would be running, ")
                + (spare < 0 ? "which is not a quorum. " : "so the next failure would stop the ensemble. ")
                + (missing.Length > 0
                    ? $"First start or remove the voters that are not known to follow the leader: {string.Join(", ", missing)}."
                    : "Add another voter first."));
        }

        return isTunnel
            ? "Only one server can be reached from here, so the tool did not check that the other voters are running. "
                + "For that check, connect to the leader, or run the tool in the members' network."
            : null;
    }

    /// <summary>Throws if a server uses another address for a member than the list shows, because the change would overwrite it.</summary>
    private static void RequireAddressesInUse(IEnumerable<QuorumMember> kept, EnsembleStatus status)
    {
        foreach (QuorumMember member in kept)
        {
            foreach (EnsembleServer server in status.Servers.Where(SplitCheck.IsServingMember))
            {
                // A server reports every member's election address, and its own quorum port.
                (string key, string listed) = server.Id == member.Id
                    ? ("own_address", $"{member.Addresses[0]}")
                    : (Invariant($"member.{member.Id}"), $"{member.Addresses[0].Election}");
                if (server.Diagnostics.GetValueOrDefault(key) is { } used && used != listed)
                {
                    throw RejectionError(
                        Invariant($"Server {server.Address} has member {member.Id} at {used}, and the change would overwrite that with {listed}. ")
                        + "First give all members the same addresses in their files, and restart them.");
                }
            }
        }
    }

    private static QuorumMember[] Voters(QuorumConfiguration list) => [.. list.Members.Where(static member => member.IsParticipant)];

    private static int Majority(QuorumMember[] voters) => (voters.Length / 2) + 1;

    /// <summary>Gets the status of the configured servers and the new voter, and throws if they belong to different ensembles.</summary>
    private static async Task<EnsembleStatus> GetStatusAsync(Invocation call, QuorumMember? joining, CancellationToken cancellationToken)
    {
        CoordinationOptions options = await call.Connection.CreateOptionsAsync(cancellationToken);
        options.ConnectionString = options.ConnectionString.Split('/')[0];
        if (joining is not null && ClientAddressOf(joining, options.Tls.Enabled) is { } address)
            options.ConnectionString += $",{address}";

        await using CoordinationClient client = ClientSettings.CreateClient(options);
        using ProgressLine progress = call.Output.Progress("Asking the servers");
        EnsembleStatus status =
            await client.GetEnsembleStatusAsync(new() { Timeout = options.ConnectTimeout, IncludeDiagnostics = true }, cancellationToken);
        return await SplitCheck.RunAsync(call, client, status, cancellationToken) is { } split ? throw RejectionError(split.Message) : status;
    }

    /// <summary>Returns the reason why the joining server cannot act as a voter at its address, or null if it can.</summary>
    private static async Task<string?> ExamineAsync(
        QuorumMember joining, QuorumMember[] voters, EnsembleStatus status, CancellationToken cancellationToken)
    {
        if (await ProbeAsync(joining, voters, cancellationToken) is { } problem)
            return problem;

        return await IsRunningAsync(joining, status, cancellationToken)
            ? null
            : Invariant($"Server {joining.Id} is not known to follow the leader. ")
                + "Start it with a member list that has the current members and itself, "
                + "and name all servers in --server.";
    }

    /// <summary>
    /// Probes the election port, because the leader identifies followers by ID, and a wrong address would go unnoticed until the next
    /// election. A failed probe counts only if this machine can reach another voter's election port.
    /// </summary>
    private static async Task<string?> ProbeAsync(QuorumMember joining, QuorumMember[] voters, CancellationToken cancellationToken) =>
        !await AcceptsAsync(joining, cancellationToken) && await AnyAcceptsAsync(voters, cancellationToken)
            ? Invariant($"Server {joining.Id} does not answer on its election port, {joining.Addresses[0].Election}. ")
                + "Check the address, and start the server first."
            : null;

    /// <summary>
    /// Whether a member is running, according to the leader's list of in-sync followers or the member's own status. If neither is
    /// available, the result is whether the member's election port accepts a connection.
    /// </summary>
    private static async Task<bool> IsRunningAsync(QuorumMember member, EnsembleStatus status, CancellationToken cancellationToken)
    {
        string[]? inSync = status.Leader?.Diagnostics.GetValueOrDefault("in_sync")?.Split(',');
        string?[] addresses = [ClientAddressOf(member, tls: false), ClientAddressOf(member, tls: true)];
        EnsembleServer[] own = [.. status.Servers.Where(server => server.Id == member.Id || addresses.Contains(server.Address, StringComparer.Ordinal))];
        return inSync is null && own.Length == 0
            ? await AcceptsAsync(member, cancellationToken)
            : inSync?.Contains(Invariant($"{member.Id}"), StringComparer.Ordinal) == true || Array.Exists(own, SplitCheck.IsServingMember);
    }

    private static string? ClientAddressOf(QuorumMember member, bool tls) =>
        (tls ? member.SecureClientAddress : member.ClientAddress) is { Port: > 0 } client
            ? (client.IsWildcard ? client with { Host = member.Addresses[0].Host } : client).ToString()
            : null;

    private static async Task<bool> AnyAcceptsAsync(QuorumMember[] voters, CancellationToken cancellationToken) =>
        (await Task.WhenAll(voters.Select(voter => AcceptsAsync(voter, cancellationToken)))).Contains(true);

    private static async Task<bool> AcceptsAsync(QuorumMember member, CancellationToken cancellationToken) =>
        member.Addresses[0] is { Host.Length: > 0, ElectionPort: > 0 and <= IPEndPoint.MaxPort } address
        && await OldEnsemble.AcceptsAsync(new DnsEndPoint(address.Host, address.ElectionPort), cancellationToken);
}
