using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Inspection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Coordination.Recipes;

/// <summary>Changes the keys that applications load with <c>AddConfiguration</c>, and keeps a history of the last 50 changes.</summary>
/// <remarks>
/// Each change is one transaction that includes new parents and the history record. The writer is thread-safe. It does not run the
/// application's validation; use <see cref="ConfigurationRollout"/> to see whether running instances accept a change.
/// </remarks>
public sealed class ConfigurationWriter : IConfigurationWriter
{
    /// <summary>The maximum number of characters in a history message.</summary>
    public const int MaxMessageLength = 1000;

    internal const int MaxAttempts = 50;

    private readonly ICoordinationClient _client;
    private readonly CoordinationConfigurationSource _source;
    private readonly ConfigurationHistory _history;
    private readonly string? _author;

    /// <summary>Initializes a new instance of the <see cref="ConfigurationWriter"/> class.</summary>
    /// <param name="client">The client.</param>
    /// <param name="root">The path that the application passes to <c>AddConfiguration</c>.</param>
    /// <param name="layout">The application's layout.</param>
    public ConfigurationWriter(ICoordinationClient client, ZnodePath root, ConfigurationLayout layout = ConfigurationLayout.KeyPerZnode)
        : this(client, new CoordinationConfigurationSource { Root = root.Value, Layout = layout })
    {
    }

    /// <summary>Initializes a new instance of the <see cref="ConfigurationWriter"/> class for a source.</summary>
    /// <param name="client">The client.</param>
    /// <param name="source">The source. Only <c>Root</c>, <c>Layout</c>, <c>ApplicationName</c> and <c>Profiles</c> are used.</param>
    /// <exception cref="InvalidOperationException">The source's root, application name or profiles do not form valid paths.</exception>
    public ConfigurationWriter(ICoordinationClient client, CoordinationConfigurationSource source)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(source);
        _client = client;
        _source = new() { Root = source.Root, Layout = source.Layout, ApplicationName = source.ApplicationName };
        foreach (string profile in source.Profiles)
            _source.Profiles.Add(profile);
        Root = ConfigurationRoots.PathsOf(_source)[^1];
        _history = new(client, Root);
    }

    /// <summary>
    /// Gets the subtree that the writer changes. With the Spring Cloud layout, it is the subtree with the highest precedence, such as
    /// <c>/config/orders,prod</c>.
    /// </summary>
    public ZnodePath Root { get; }

    /// <summary>Gets the author that the history shows. The default is the user and the machine, as in <c>ann@build-7</c>.</summary>
    /// <remarks>Unless you set it, the history also shows the client's identity. See <see cref="GetDefaultAuthorAsync"/>.</remarks>
    public string Author
    {
        get => _author ?? LocalUser;
        init => _author = InstanceReport.Clean(value ?? throw new ArgumentNullException(nameof(value)));
    }

    /// <summary>Receives the warnings of each commit, because application code often discards the result.</summary>
    internal ILogger Logger { get; init; } = NullLogger.Instance;

    /// <summary>Whether a new root has its parent's readers. In an application, the client's own default decides instead.</summary>
    internal bool GivesRootParentAcl { get; init; }

    private static string LocalUser => $"{Environment.UserName}@{Environment.MachineName}";

    /// <summary>Returns the author that the history shows if <see cref="Author"/> is not set.</summary>
    /// <param name="client">The client.</param>
    /// <param name="cancellationToken">A token that cancels the call.</param>
    /// <returns>The authenticated identity and the local user, as in <c>CN=ann (root@build-7)</c>, or else only the local user.</returns>
    public static async Task<string> GetDefaultAuthorAsync(ICoordinationClient client, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        await LeaveContext.Now();
        if (PerClient<WhoAmISupport>.Of(client).IsMissing)
            return LocalUser;

        try
        {
            IEnumerable<string> users = (await client.WhoAmIAsync(cancellationToken))
                .Where(static identity => identity is { Scheme: not ("ip" or "super"), User.Length: > 0 }).Select(static identity => identity.User);
            string names = string.Join(", ", users.Distinct(StringComparer.Ordinal));
            return names.Length == 0 ? LocalUser : InstanceReport.Clean($"{names} ({LocalUser})");
        }
        catch (ServerTooOldException)
        {
            PerClient<WhoAmISupport>.Of(client).IsMissing = true;
            return LocalUser;
        }
    }

    /// <summary>Sets one key. If another client's write conflicts, the writer retries.</summary>
    /// <remarks>Instances, including this one, apply the change shortly after it is stored. To wait for them, use <see cref="ConfigurationRollout"/>.</remarks>
    /// <param name="key">The key, such as <c>Prices:Vat</c>. Case does not matter.</param>
    /// <param name="value">The value.</param>
    /// <param name="message">A message for the history.</param>
    /// <param name="cancellationToken">A token that cancels the call.</param>
    /// <returns>The change.</returns>
    /// <exception cref="ArgumentException">The key has more than 100 levels, or the message is too long.</exception>
    /// <exception cref="InvalidDataException">Applications cannot read the stored data.</exception>
    /// <exception cref="CoordinationException">The change failed. See <see cref="CommitAsync"/>.</exception>
    public Task<ConfigurationCommit> SetAsync(string key, string? value, string? message = null, CancellationToken cancellationToken = default) =>
        UpdateAsync(stored => stored.PlanSet(key, value), message, cancellationToken);

    /// <summary>Removes a key, or a section with all of its keys. If another client's write conflicts, the writer retries.</summary>
    /// <remarks>Instances, including this one, apply the change shortly after it is stored. To wait for them, use <see cref="ConfigurationRollout"/>.</remarks>
    /// <param name="key">The key or section.</param>
    /// <param name="message">A message for the history.</param>
    /// <param name="cancellationToken">A token that cancels the call.</param>
    /// <returns>The change. It lists no keys if the key was not set.</returns>
    /// <exception cref="InvalidDataException">Applications cannot read the stored data.</exception>
    /// <exception cref="CoordinationException">The change failed. See <see cref="CommitAsync"/>.</exception>
    public Task<ConfigurationCommit> RemoveAsync(string key, string? message = null, CancellationToken cancellationToken = default) =>
        UpdateAsync(stored => stored.PlanRemove(key), message, cancellationToken);

    /// <summary>Sets the keys of a JSON document in one transaction. If another client's write conflicts, the writer retries.</summary>
    /// <remarks>Instances, including this one, apply the change shortly after it is stored. To wait for them, use <see cref="ConfigurationRollout"/>.</remarks>
    /// <param name="json">The document. An array in it replaces the stored list and that of earlier sources. Other stored keys are kept.</param>
    /// <param name="message">A message for the history.</param>
    /// <param name="cancellationToken">A token that cancels the call.</param>
    /// <returns>The change.</returns>
    /// <exception cref="ArgumentException">The document is not valid configuration, or the message is too long.</exception>
    /// <exception cref="InvalidDataException">Applications cannot read the stored data.</exception>
    /// <exception cref="CoordinationException">The change failed. See <see cref="CommitAsync"/>.</exception>
    public Task<ConfigurationCommit> ImportAsync(string json, string? message = null, CancellationToken cancellationToken = default) =>
        UpdateAsync(stored => stored.PlanImport(json), message, cancellationToken);

    /// <summary>Reads the stored configuration, from which you can plan a change and review it before you commit it.</summary>
    /// <param name="cancellationToken">A token that cancels the read.</param>
    /// <returns>The configuration as it was at one moment.</returns>
    /// <exception cref="InvalidDataException">The subtree exceeds the limit on the number of znodes.</exception>
    /// <exception cref="TimeoutException">The znodes change faster than they can be read.</exception>
    public async Task<StoredConfiguration> ReadAsync(CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        HistoryHead head = await _history.ReadHeadAsync(cancellationToken);
        for (int attempt = 1; attempt <= MaxAttempts; attempt++)
        {
            // The snapshot matches the newest revision only if no revision was added during the read.
            ConfigurationSnapshot snapshot = await ConfigurationSnapshot.ReadAsync(_client, _source, cancellationToken);
            HistoryHead after = await _history.ReadHeadAsync(cancellationToken);
            if (after.Stat?.Mzxid == head.Stat?.Mzxid)
                return new(_source, snapshot, after) { MaxRequestSize = _client.MaxRequestSize };
            head = after;
        }

        throw new TimeoutException(OneLine($"The znodes under {Root} change faster than they can be read. Try again."));
    }

    /// <summary>Commits a plan in one transaction. If the history cannot be written, the change proceeds and the result has a warning.</summary>
    /// <param name="plan">A plan that is based on a read by this writer.</param>
    /// <param name="message">A message for the history.</param>
    /// <param name="cancellationToken">A token that cancels the call.</param>
    /// <returns>The change.</returns>
    /// <exception cref="ArgumentException">The plan is another writer's, or the message exceeds <see cref="MaxMessageLength"/>.</exception>
    /// <exception cref="OutcomeUnknownException">A reply was lost, and the writer could not find out whether the change was stored.</exception>
    /// <exception cref="CoordinationException">
    /// Nothing was changed. The code is <see cref="ErrorCode.BadVersion"/> if another client changed a znode that the plan relies on, and
    /// <see cref="ErrorCode.InvalidAcl"/> if a value would get readers that its section, its list element or its old ACL does not admit.
    /// It is <see cref="ErrorCode.BadArguments"/> if the change is too large, or would newly give a key both a value and children.
    /// </exception>
    public async Task<ConfigurationCommit> CommitAsync(ConfigurationPlan plan, string? message = null, CancellationToken cancellationToken = default)
    {
        RequireOwn(plan);
        if (message?.Length > MaxMessageLength)
            throw new ArgumentException(OneLine($"The message has more than {MaxMessageLength} characters."), nameof(message));

        await LeaveContext.Now();
        message ??= plan.DefaultMessage;
        ConfigurationCommit commit = await new ConfigurationTransaction(_client, this, plan, new(_client)).CommitAsync(message, cancellationToken);
        foreach (string warning in commit.Warnings)
            ConfigurationLog.LogCommitWarning(Logger, Root.Value, warning);
        return commit;
    }

    /// <summary>Runs the checks with which <see cref="CommitAsync"/> starts, and writes nothing. The server can still reject the commit.</summary>
    /// <param name="plan">A plan that is based on a read by this writer.</param>
    /// <param name="cancellationToken">A token that cancels the call.</param>
    /// <returns>The warnings that are known before the commit.</returns>
    /// <exception cref="ArgumentException">The plan is another writer's.</exception>
    /// <exception cref="CoordinationException">The commit would be refused. See <see cref="CommitAsync"/>.</exception>
    public async Task<IReadOnlyList<string>> CheckAsync(ConfigurationPlan plan, CancellationToken cancellationToken = default)
    {
        RequireOwn(plan);
        await LeaveContext.Now();
        return await new ConfigurationTransaction(_client, this, plan, new(_client)).CheckAsync(cancellationToken);
    }

    /// <summary>Reverts one change by committing a new one. It keeps later changes to other znodes, and needs no history.</summary>
    /// <param name="commit">A change by this writer.</param>
    /// <param name="message">A message for the history.</param>
    /// <param name="cancellationToken">A token that cancels the call.</param>
    /// <returns>The new change.</returns>
    /// <exception cref="ArgumentException">The change is another writer's.</exception>
    /// <exception cref="CoordinationException">
    /// The change failed. The code is <see cref="ErrorCode.BadVersion"/> if one of its znodes or list elements has changed since.
    /// </exception>
    public Task<ConfigurationCommit> UndoAsync(ConfigurationCommit commit, string? message = null, CancellationToken cancellationToken = default) =>
        CommitUndoAsync(commit, message, wasRejected: false, cancellationToken);

    internal Task<ConfigurationCommit> CommitUndoAsync(ConfigurationCommit commit, string? message, bool wasRejected, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(commit);
        if (commit.Plan.Before.Source != _source)
            throw new ArgumentException("The change was made by another writer.", nameof(commit));

        return UpdateAsync(
            stored =>
            {
                foreach (TransactionStep step in commit.Plan.Steps.Where(step => commit.Replaced.ContainsKey(step.Path) && step.Path != stored.ExtraKeysPath))
                {
                    Znode? znode = stored.Znodes.GetValueOrDefault(step.Path);
                    if (step.Type == OpCode.Delete ? znode is not null : znode is null || !znode.Data.Span.SequenceEqual(step.Data.Span))
                        throw ConfigurationTransaction.Failure(ErrorCode.BadVersion, step.Path);
                }

                ConfigurationPlan plan = commit.Replaced.Count == 0
                    ? new(stored)
                    : ListElements.PlanUndo(stored, commit.Replaced, commit.Plan.After, static _ => false);

                // A change that is not in the history is the gap after the revision that it was based on.
                plan.Undo = new(commit.Revision ?? commit.Plan.Before.Head.State?.Revision + 1 ?? 0, WasRejected: wasRejected);
                return plan;
            },
            message,
            cancellationToken);
    }

    /// <summary>Lists the revisions that you can roll back to.</summary>
    /// <param name="cancellationToken">A token that cancels the read.</param>
    /// <returns>The revisions, newest first. The first one is the current state. The list is empty if no change is recorded.</returns>
    /// <exception cref="InvalidDataException">The history is damaged.</exception>
    /// <exception cref="AccessDeniedException">The client has no permission to read the configuration or its history.</exception>
    public async Task<IReadOnlyList<ConfigurationRevision>> GetHistoryAsync(CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        return await _history.ListAsync(await ReadAsync(cancellationToken), cancellationToken);
    }

    /// <summary>Plans a rollback that undoes every change after a revision. The commit fails if a revision is added meanwhile.</summary>
    /// <param name="revision">The number of the revision.</param>
    /// <param name="force">
    /// Whether to roll back past writes that the history did not record. Those writes remain, unless an undone change affects the same
    /// znode.
    /// </param>
    /// <param name="cancellationToken">A token that cancels the read.</param>
    /// <returns>The plan.</returns>
    /// <exception cref="InvalidDataException">The history is damaged.</exception>
    /// <exception cref="CoordinationException">
    /// The revision is not in the history (<see cref="ErrorCode.NoNode"/>), unrecorded writes follow it and the rollback is not forced
    /// (<see cref="ErrorCode.BadVersion"/>), or the client has no permission to read an old value.
    /// </exception>
    public async Task<ConfigurationPlan> PlanRollbackAsync(long revision, bool force = false, CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        StoredConfiguration stored = await ReadAsync(cancellationToken);
        List<ConfigurationRevision> kept = await _history.ListAsync(stored, cancellationToken);
        RequireRevision(kept, revision);

        List<ConfigurationRevision> later = kept.FindAll(entry => entry.Number > revision);
        bool crossesGap = later.Exists(static entry => entry.Kind == ConfigurationRevisionKind.Gap);
        if (crossesGap && !force)
        {
            throw new CoordinationException(
                ErrorCode.BadVersion,
                Invariant($"{Root} has writes after revision {revision} that are not in the history. To proceed, force the rollback."), Root);
        }

        long[] changes = [.. later.Where(static entry => entry.Kind == ConfigurationRevisionKind.Change).Select(static entry => entry.Number)];
        Dictionary<ZnodePath, ZnodeContent> contents = await _history.ReadReplacedAsync(stored.Head, changes, cancellationToken);
        ConfigurationPlan plan = contents.Count == 0 ? new(stored) : stored.PlanZnodes(contents);
        (plan.Revision, plan.CrossesGap, plan.UndoneChangeCount) = (revision, crossesGap, changes.Length);
        plan.DefaultMessage = Invariant($"{UndoneRevisions.RollBack}{revision}");
        plan.Undo = new(revision + 1, IsRollback: true);
        return plan;
    }

    /// <summary>Plans to undo one change from the history. Like <see cref="UndoAsync"/>, it keeps later changes to other znodes.</summary>
    /// <param name="revision">The revision that the change created.</param>
    /// <param name="cancellationToken">A token that cancels the read.</param>
    /// <returns>The plan.</returns>
    /// <exception cref="InvalidDataException">The history is damaged.</exception>
    /// <exception cref="CoordinationException">
    /// The revision is not a recorded change (<see cref="ErrorCode.NoNode"/>), one of its znodes or list elements has or may have changed since
    /// (<see cref="ErrorCode.BadVersion"/>), or the client has no permission to read an old value.
    /// </exception>
    public async Task<ConfigurationPlan> PlanRevertAsync(long revision, CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        StoredConfiguration stored = await ReadAsync(cancellationToken);
        List<ConfigurationRevision> kept = await _history.ListAsync(stored, cancellationToken);
        return await new RevertPlanner(_history, stored).PlanAsync(RequireRevision(kept, revision), kept, cancellationToken);
    }

    /// <summary>Deletes every revision and its old values. Revision numbers are not reset.</summary>
    /// <remarks>The servers' transaction logs, snapshots and backups still contain the values until those files are deleted.</remarks>
    /// <param name="cancellationToken">A token that cancels the call.</param>
    /// <returns>The number of changes that were deleted.</returns>
    /// <exception cref="CoordinationException">A revision could not be deleted.</exception>
    public async Task<int> PurgeHistoryAsync(CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        await _client.SyncAsync(Root, cancellationToken);
        int deleted = 0;
        foreach (ZnodePath directory in RolloutPaths.AllOf(RolloutPaths.History, Root))
            deleted += await _history.TrimAsync(directory, keep: 0, cancellationToken);
        return deleted;
    }

    /// <summary>
    /// Deletes the revisions whose old values are readable by an identity that can no longer read their znode, and all earlier revisions.
    /// </summary>
    /// <remarks>
    /// Call this method after you restrict an ACL. Otherwise, the revisions remain until the next change by a writer. A history that is
    /// outside the chroot or the inherited ACL of its root is first moved there, if possible, so that its revisions can be kept.
    /// </remarks>
    /// <param name="client">The client.</param>
    /// <param name="path">The znode or subtree whose ACL changed. The histories of the roots at, above and under it are checked.</param>
    /// <param name="cancellationToken">A token that cancels the call.</param>
    /// <returns>A warning for each history that was purged, or that could not be checked or purged.</returns>
    public static async Task<IReadOnlyList<string>> PurgeExposedHistoryAsync(
        ICoordinationClient client, ZnodePath path, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        await LeaveContext.Now();
        List<string> warnings = [];
        foreach ((ZnodePath root, ZnodePath directory) in await ConfigurationLocator.FindHistoriesAsync(client, path, cancellationToken))
        {
            ZnodePath current = await new HistoryMove(client, root).TryMoveAsync(directory, cancellationToken);
            if (await new HistoryExposure(client, root, current).PurgeAsync(deleted: [], cancellationToken) is { } warning)
                warnings.Add(warning);
        }

        return warnings;
    }

    /// <summary>Finds the keys that are readable by an identity that may not read their section. Call it after you change an ACL.</summary>
    /// <param name="client">The client.</param>
    /// <param name="path">The znode or subtree whose ACL changed. A root is found by its history or its status reports.</param>
    /// <param name="cancellationToken">A token that cancels the call.</param>
    /// <returns>Warnings that name the keys, or that say why the root around <paramref name="path"/> could not be checked.</returns>
    public static async Task<IReadOnlyList<string>> FindExposedKeysAsync(
        ICoordinationClient client, ZnodePath path, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        await LeaveContext.Now();
        IEnumerable<ZnodePath> recorded = (await ConfigurationLocator.FindHistoriesAsync(client, path, cancellationToken)).Select(static entry => entry.Root);
        List<string> warnings = [];
        foreach (ZnodePath root in recorded.Union(await ConfigurationLocator.GetReportedRootsAsync(client, path, cancellationToken)))
        {
            try
            {
                if (await ConfigurationLocator.FindSourceAsync(client, root, cancellationToken) is not { Layout: not ConfigurationLayout.JsonDocument } source)
                    continue;

                StoredConfiguration stored = await new ConfigurationWriter(client, source).ReadAsync(cancellationToken);
                var tree = new AclTree(client);
                var kept = new KeptAcls(client, tree, stored, warnings);
                warnings.AddRange(await new SectionProtection(tree, kept, new(stored)).ListAsync(path, cancellationToken));
            }
            catch (Exception e) when (e is CoordinationException or InvalidDataException or TimeoutException)
            {
                // An ACL for a whole root may well exclude this client, and restricts no section.
                if (!root.IsAtOrBelow(path))
                    warnings.Add($"Cannot check whether keys under {root} are stored outside the ACL of {path}. {e.Message}");
            }
        }

        return [.. warnings.Distinct(StringComparer.Ordinal)];
    }

    internal async Task<string> GetAuthorAsync(CancellationToken cancellationToken) =>
        _author ?? await GetDefaultAuthorAsync(_client, cancellationToken);

    internal static Task BackOffAsync(int attempt, CancellationToken cancellationToken) =>
        Task.Delay(TimeSpan.FromMilliseconds(Random.Shared.Next(10 * attempt)), TimeProvider.System, cancellationToken);

    private ConfigurationRevision RequireRevision(List<ConfigurationRevision> kept, long revision)
    {
        string range = kept.Count == 0 ? "The history is empty." : Invariant($"The history has revisions {kept[^1].Number} to {kept[0].Number}.");
        return kept.Find(entry => entry.Number == revision)
            ?? throw new CoordinationException(ErrorCode.NoNode, Invariant($"There is no revision {revision} of {Root}. {range}"), Root);
    }

    private void RequireOwn(ConfigurationPlan plan)
    {
        ArgumentNullException.ThrowIfNull(plan);
        if (plan.Before.Source != _source)
            throw new ArgumentException("The plan is based on a read by another writer.", nameof(plan));
    }

    private async Task<ConfigurationCommit> UpdateAsync(
        Func<StoredConfiguration, ConfigurationPlan> plan, string? message, CancellationToken cancellationToken)
    {
        await LeaveContext.Now();
        return await UpdateQueue.RunAsync(_client, Root, _ => UpdateExclusiveAsync(plan, message, cancellationToken), cancellationToken);
    }

    private async Task<ConfigurationCommit> UpdateExclusiveAsync(
        Func<StoredConfiguration, ConfigurationPlan> plan, string? message, CancellationToken cancellationToken)
    {
        for (int attempt = 1; ; attempt++)
        {
            ConfigurationPlan next = plan(await ReadAsync(cancellationToken));
            try
            {
                return await CommitAsync(next, message, cancellationToken);
            }
            catch (CoordinationException e) when (e.Code == ErrorCode.BadVersion && attempt < MaxAttempts)
            {
                await BackOffAsync(attempt, cancellationToken);
            }
        }
    }
}
