using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Shows which running instances have applied the configuration under a root, and waits for them after a write.</summary>
/// <remarks>
/// Each application instance that calls <c>AddConfiguration</c> publishes a status report in an ephemeral znode. This class reads those
/// reports and writes nothing. It finds the instances that use the same root and whose chroot is at or under this client's chroot.
/// </remarks>
public sealed class ConfigurationRollout
{
    private const int MaxInFlight = 256;
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly ICoordinationClient _client;
    private readonly ZnodePath _root;
    private readonly TimeProvider _time;
    private readonly Entry[] _before;
    private readonly Scope? _scope;

    private ConfigurationRollout(ICoordinationClient client, ZnodePath root, TimeProvider time, Entry[] before, Scope? scope = null) =>
        (_client, _root, _time, _before, _scope) = (client, root, time, before, scope);

    /// <summary>Gets the number of instances that had a status report when the rollout began.</summary>
    public int InstanceCount => _before.Length;

    /// <summary>Lists the instances of a root, and compares each with the current configuration.</summary>
    /// <param name="client">The client.</param>
    /// <param name="root">The configuration root, as passed to <c>AddConfiguration</c>.</param>
    /// <param name="cancellationToken">A token that cancels the read.</param>
    /// <returns>The instances, sorted by application and host. The list is empty if no instance reports.</returns>
    /// <exception cref="AccessDeniedException">The client has no permission to list the reports.</exception>
    public static async Task<IReadOnlyList<ConfigurationInstance>> GetInstancesAsync(
        ICoordinationClient client, ZnodePath root, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        await LeaveContext.Now();
        return await new ConfigurationRollout(client, root, TimeProvider.System, []).WaitAsync(TimeSpan.Zero, cancellationToken);
    }

    /// <summary>Records which instances are running. Call it before you write, and call <see cref="WaitAsync"/> after the write.</summary>
    /// <remarks>
    /// This overload includes every instance that uses the root. With the Spring Cloud layout, instances read different subtrees of the
    /// root, so use the overload that takes a source to include only those that the write affects.
    /// </remarks>
    /// <param name="client">The client.</param>
    /// <param name="root">The configuration root, as passed to <c>AddConfiguration</c>.</param>
    /// <param name="timeProvider">The clock of the wait, or <see langword="null"/> for the system clock.</param>
    /// <param name="cancellationToken">A token that cancels the read.</param>
    /// <returns>The rollout. It holds no resources.</returns>
    /// <exception cref="AccessDeniedException">The client has no permission to list the reports.</exception>
    public static async Task<ConfigurationRollout> BeginAsync(
        ICoordinationClient client, ZnodePath root, TimeProvider? timeProvider = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        await LeaveContext.Now();
        return new(client, root, timeProvider ?? TimeProvider.System, await ListAsync(client, root, scope: null, cancellationToken));
    }

    /// <summary>
    /// Records which running instances read the subtree that a <see cref="ConfigurationWriter"/> with this source would change.
    /// </summary>
    /// <remarks>An instance that reads the subtree with another layout is <see cref="RolloutState.Unknown"/>.</remarks>
    /// <param name="client">The client.</param>
    /// <param name="source">
    /// The writer's source. Only <c>Root</c>, <c>Layout</c>, <c>ApplicationName</c> and <c>Profiles</c> are used.
    /// </param>
    /// <param name="timeProvider">The clock of the wait, or <see langword="null"/> for the system clock.</param>
    /// <param name="cancellationToken">A token that cancels the read.</param>
    /// <returns>The rollout. It holds no resources.</returns>
    /// <exception cref="AccessDeniedException">The client has no permission to list the reports.</exception>
    /// <exception cref="InvalidOperationException">The source's root, application name or profiles do not form valid paths.</exception>
    public static async Task<ConfigurationRollout> BeginAsync(
        ICoordinationClient client,
        CoordinationConfigurationSource source,
        TimeProvider? timeProvider = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(source);
        var scope = new Scope(RolloutPaths.Relative(ConfigurationRoots.PathsOf(source)[^1], source.Root).Value, source.Layout);
        ZnodePath root = source.Root;
        await LeaveContext.Now();
        return new(client, root, timeProvider ?? TimeProvider.System, await ListAsync(client, root, scope, cancellationToken), scope);
    }

    /// <summary>Waits until every instance has processed the current configuration or a later one.</summary>
    /// <remarks>
    /// The method waits for the instances that had a status report when the rollout began or have one now. An instance is
    /// <see cref="RolloutState.Unknown"/> if it stops, loses its session or does not confirm in time.
    /// </remarks>
    /// <param name="timeout">How long to wait, or <see cref="Timeout.InfiniteTimeSpan"/>. The reports are read at least once.</param>
    /// <param name="cancellationToken">A token that cancels the wait.</param>
    /// <returns>The instances, sorted by application and host. The list is empty if no instance reports, which confirms nothing.</returns>
    /// <exception cref="AccessDeniedException">The client has no permission to list the reports.</exception>
    /// <exception cref="InvalidDataException">The configuration exceeds the limit on the number of znodes.</exception>
    /// <exception cref="TimeoutException">The configuration changes faster than it can be read.</exception>
    public async Task<IReadOnlyList<ConfigurationInstance>> WaitAsync(TimeSpan timeout, CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        using CancellationTokenSource deadline = new(timeout, _time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, deadline.Token);
        var target = new RolloutTarget(_client, _root, _scope?.Layout);
        Entry[] current = await ListAsync(_client, _root, _scope, cancellationToken);
        Entry[] expected = [.. _before.UnionBy(current, static entry => entry.Path)];
        List<Result> results = await CompareAsync(expected, current, target, cancellationToken);
        while (results.Exists(static result => result.IsPending) && !deadline.IsCancellationRequested)
        {
            try
            {
                await Task.Delay(PollInterval, _time, either.Token);
                current = await ReadAsync(_client, expected.Select(static entry => entry.Path), either.Token);
                results = await CompareAsync(expected, current, target, either.Token);
            }
            catch (Exception e) when (e is OperationCanceledException or ConnectionUnavailableException or SessionLostException)
            {
                // After a timeout, the loop ends with the last results. After a connection error, it polls again until the timeout.
                cancellationToken.ThrowIfCancellationRequested();
            }
        }

        ILookup<string, InstanceReport?> earlier = _before.ToLookup(static entry => entry.Path.Name, static entry => entry.Report, StringComparer.Ordinal);
        return [.. WithKeyDetails(results, target)
            .Select(instance => instance with
            {
                RejectedBefore = earlier[instance.Id].Any(report => HadRejected(report, instance)),
                Earlier = earlier[instance.Id].FirstOrDefault(),
            })
            .OrderBy(static instance => instance.Application, StringComparer.Ordinal)
            .ThenBy(static instance => instance.Host, StringComparer.Ordinal)
            .ThenBy(static instance => instance.ProcessId)];
    }

    /// <summary>Lists the instances of a source. With the Spring Cloud layout, those are the ones that read its last subtree.</summary>
    internal static async Task<IReadOnlyList<ConfigurationInstance>> GetInstancesAsync(
        ICoordinationClient client, CoordinationConfigurationSource source, CancellationToken cancellationToken) =>
        source.Layout == ConfigurationLayout.SpringCloud
            ? await (await BeginAsync(client, source, timeProvider: null, cancellationToken)).WaitAsync(TimeSpan.Zero, cancellationToken)
            : await GetInstancesAsync(client, source.Root, cancellationToken);

    /// <summary>A root reports a rejection only once it has a key of those options, so its first valid key can seem to cause it.</summary>
    private static bool HadRejected(InstanceReport? earlier, ConfigurationInstance instance) =>
        earlier?.Rejection is not null || InstanceReport.Clean(earlier?.RejectedElsewhere).Intersect(instance.HeldBack, StringComparer.Ordinal).Any();

    /// <summary>Adds the checked and the deleted keys. In other Spring Cloud contexts, the same key can have another value.</summary>
    private static IEnumerable<ConfigurationInstance> WithKeyDetails(List<Result> results, RolloutTarget target) =>
        from result in results
        group result by (result.Applied?.Layout, string.Join('\n', result.Applied?.Zxids.Keys ?? [])) into peers
        let checkedKeys = peers.SelectMany(static peer => InstanceReport.CleanChecked(peer.Applied?.Checked)).Distinct(StringComparer.OrdinalIgnoreCase).ToArray()
        from peer in peers
        select peer.Instance with
        {
            CheckedByAny = checkedKeys,
            DeletedKeys = [.. peer.Instance.NotChecked.Where(key => peer.Applied is { } report && !target.IsStored(report, key))],
        };

    private async Task<List<Result>> CompareAsync(Entry[] expected, Entry[] current, RolloutTarget target, CancellationToken cancellationToken)
    {
        Dictionary<ZnodePath, Entry> byPath = current.ToDictionary(static entry => entry.Path);
        Dictionary<ZnodePath, InstanceReport?> earlier = _before.ToDictionary(static entry => entry.Path, static entry => entry.Report);
        List<Result> results = [];
        foreach (Entry first in expected)
        {
            if (byPath.GetValueOrDefault(first.Path) is not { } entry || entry.Stat.EphemeralOwner != first.Stat.EphemeralOwner)
            {
                results.Add(new(first.Describe(RolloutState.Unknown, "The instance stopped or lost its session."), IsPending: false));
            }
            else if (entry.Report is not { } report)
            {
                results.Add(new(entry.Describe(RolloutState.Unknown, "The report cannot be read. Check its ACL and data."), IsPending: false));
            }
            else
            {
                (RolloutState state, string? reason, bool isPending) =
                    await target.CompareAsync(report, entry.Stat.Mzxid, earlier.GetValueOrDefault(entry.Path), cancellationToken);
                ReportedKeys keys = new(report, target.IsReachedBy(report) ? target.ValuesOf(report) : null);
                results.Add(new(entry.Describe(state, reason) with { Keys = keys }, isPending, state == RolloutState.Applied ? report : null));
            }
        }

        return results;
    }

    private static async Task<Entry[]> ListAsync(ICoordinationClient client, ZnodePath root, Scope? scope, CancellationToken cancellationToken)
    {
        // Sync first, because a lagging follower would omit an instance that has just started.
        await client.SyncAsync(root, cancellationToken);
        List<ZnodePath> paths = [];
        foreach (ZnodePath directory in RolloutPaths.AllOf(RolloutPaths.Status, root))
        {
            try
            {
                paths.AddRange((await client.GetChildrenAsync(directory, cancellationToken)).Names.Select(directory.Child));
            }
            catch (ZnodeNotFoundException)
            {
                // The directory does not exist, so no instance with this chroot has reported.
            }
        }

        // Include unreadable reports, because their instances may read the changed subtree.
        return Array.FindAll(
            await ReadAsync(client, paths, cancellationToken), entry => scope is null || entry.Report?.Zxids.ContainsKey(scope.Subtree) != false);
    }

    private static async Task<Entry[]> ReadAsync(ICoordinationClient client, IEnumerable<ZnodePath> paths, CancellationToken cancellationToken)
    {
        List<Entry?> entries = [];
        foreach (ZnodePath[] group in paths.Chunk(MaxInFlight))
            entries.AddRange(await Task.WhenAll(group.Select(path => TryReadAsync(client, path, cancellationToken))));
        return [.. entries.OfType<Entry>()];
    }

    private static async Task<Entry?> TryReadAsync(ICoordinationClient client, ZnodePath path, CancellationToken cancellationToken)
    {
        try
        {
            return await client.TryGetAsync(path, cancellationToken) is { } znode
                ? new(path, znode.Stat, InstanceReport.TryParse(znode.Data.Span))
                : null;
        }
        catch (AccessDeniedException)
        {
            return new(path, Stat: default, Report: null);
        }
    }

    /// <summary>The subtree that is written, relative to the root, and the layout of the write.</summary>
    private sealed record Scope(string Subtree, ConfigurationLayout Layout);

    /// <param name="Applied">The report, if the instance has applied the configuration.</param>
    private sealed record Result(ConfigurationInstance Instance, bool IsPending, InstanceReport? Applied = null);

    private sealed record Entry(ZnodePath Path, ZnodeStat Stat, InstanceReport? Report)
    {
        public ConfigurationInstance Describe(RolloutState state, string? reason) => new()
        {
            Id = Path.Name,
            Application = InstanceReport.Clean(Report?.Application ?? ""),
            Host = InstanceReport.Clean(Report?.Host ?? ""),
            ProcessId = Report?.ProcessId ?? 0,
            Zxid = Report?.Zxids.Values.Max() ?? 0,
            State = state,
            Reason = reason,
            Warnings = InstanceReport.Clean(Report?.Warnings),
            NotChecked = InstanceReport.Clean(Report?.NotChecked),
            Checked = InstanceReport.CleanChecked(Report?.Checked),
            HeldBack = InstanceReport.Clean(Report?.HeldBack),
            LastGoodZxid = Report?.LastGoodZxid,
            Causes = InstanceReport.Clean(Report?.Causes),
        };
    }
}
