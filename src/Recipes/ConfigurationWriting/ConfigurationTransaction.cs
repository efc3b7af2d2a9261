using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Commits a plan and its revision in one transaction. It fails if a znode that the plan relies on has changed.</summary>
internal sealed class ConfigurationTransaction(ICoordinationClient client, ConfigurationWriter writer, ConfigurationPlan plan, AclTree tree)
{
    private const int MaxSends = 3;

    private readonly ZnodePath _root = plan.Before.Root;
    private readonly ConfigurationHistory _history = new(client, plan.Before.Root);

    /// <summary>The warnings for the commit's result, from which the tool, the dashboard and the application's log take them.</summary>
    private readonly List<string> _warnings = [];

    private KeptAcls Kept => field ??= new(client, tree, plan.Before, _warnings);

    private AclLookup Acls => field ??= new(tree, Kept, plan);

    /// <summary>
    /// Creates the exception for a failed commit. Every kind of conflict gets the same error code, so that callers need only one check.
    /// </summary>
    public static CoordinationException Failure(ErrorCode error, ZnodePath path) => error switch
    {
        _ when IsConflict(error) =>
            new(ErrorCode.BadVersion, $"Another client changed {path} meanwhile. Nothing was changed. Review the keys and try again.", path),
        ErrorCode.NoAuth => new(error, $"You have no permission to change {path}. Nothing was changed.", path),
        _ => new(error, $"The server rejected the change to {path}: {error}. Nothing was changed.", path),
    };

    /// <summary>Runs the checks of a commit without writing, and returns their warnings.</summary>
    public async Task<IReadOnlyList<string>> CheckAsync(CancellationToken cancellationToken)
    {
        await PrepareAsync(cancellationToken);
        return _warnings;
    }

    public async Task<ConfigurationCommit> CommitAsync(string? message, CancellationToken cancellationToken)
    {
        (ConfigurationCommit commit, List<TransactionStep> change) = await PrepareAsync(cancellationToken);
        long? revision = change.Count == 0 ? null : await StoreAsync(commit, change, message, cancellationToken);
        if (change.Count > 0)
            await Kept.FinishAsync(cancellationToken);
        if (await TryPurgeExposedAsync(commit, cancellationToken) is { } exposure)
            _warnings.Add(exposure);
        return new(plan, commit.Replaced) { Revision = revision, Warnings = _warnings };
    }

    /// <summary>Chooses the ACLs, and applies every rule that refuses a change or warns about it. Every writer passes through here.</summary>
    private async Task<(ConfigurationCommit, List<TransactionStep>)> PrepareAsync(CancellationToken cancellationToken)
    {
        KeyShapes.RequireUnmixed(plan);
        var commit = new ConfigurationCommit(plan, await ReadReplacedAsync(cancellationToken));
        _warnings.AddRange(new[] { plan.Warning, KeyShapes.WarningOf(plan), KeyShapes.FlagWarningOf(plan, plan.Assigned) }.OfType<string>());
        if (commit.Replaced.Count == 0)
            return (commit, []);
        if (plan.Before.Head.Warning is { } warning)
            _warnings.Add(warning);

        List<TransactionStep> change = await AddParentsAndAclsAsync(cancellationToken);
        await RequireNoExposureAsync(commit, cancellationToken);
        if (plan.Before.Source.Layout != ConfigurationLayout.JsonDocument)
        {
            _warnings.AddRange(await new SectionProtection(tree, Kept, plan).CheckAsync(cancellationToken));
            _warnings.AddRange(await MovedValues.CheckAsync(tree, plan, cancellationToken));
        }

        await Kept.PrepareAsync(plan, change, cancellationToken);
        return (commit, change);
    }

    /// <returns>The revision, or null if the change is not in the history.</returns>
    private async Task<long?> StoreAsync(ConfigurationCommit commit, List<TransactionStep> change, string? message, CancellationToken cancellationToken)
    {
        string author = await writer.GetAuthorAsync(cancellationToken);
        StoredConfiguration current = plan.Before;
        string? problem = current.Head.Problem?.Message;
        for (int attempt = 1; problem is null; attempt++)
        {
            PendingRevision revision;
            Rejection? rejection;
            try
            {
                (revision, rejection) = await RecordAsync(
                    change, current.Head, head => _history.PrepareAsync(current, head, commit, author, message, tree, cancellationToken), cancellationToken);
            }
            catch (CoordinationException e) when (e.Code is ErrorCode.NoAuth or ErrorCode.BadArguments)
            {
                // Nothing was committed, so retry without the history record. If the change itself caused the error, the retry fails too.
                problem = e.Code == ErrorCode.NoAuth ? e.Message : "With the old values, the request is too large.";
                break;
            }

            if (rejection is null)
            {
                await TryTrimAsync(revision.Head.Path, cancellationToken);
                return revision.Number;
            }

            if (!IsConflict(rejection.Error))
            {
                problem = rejection.Error == ErrorCode.NoAuth
                    ? $"You have no permission to write {rejection.Path}."
                    : $"The server rejected {rejection.Path}: {rejection.Error}.";
                break;
            }

            // Only the history record conflicts, so another writer changed other keys. The plan is still valid, unless it is a rollback.
            if (plan.Revision is not null || attempt == ConfigurationWriter.MaxAttempts)
                throw Failure(ErrorCode.BadVersion, _root);

            await ConfigurationWriter.BackOffAsync(attempt, cancellationToken);
            HistoryHead previous = current.Head;
            current = await writer.ReadAsync(cancellationToken);
            bool isStuck = attempt >= MaxSends && current.Head.Stat?.Mzxid == previous.Stat?.Mzxid;
            problem = current.Head.Problem?.Message ?? (isStuck ? $"{rejection.Path} is in the way. Purge the history." : null);
        }

        await SendUnrecordedAsync(change, cancellationToken);
        _warnings.Add($"The change is not in the history, where it appears as a gap. {problem}");
        return null;
    }

    private async Task SendUnrecordedAsync(List<TransactionStep> change, CancellationToken cancellationToken)
    {
        try
        {
            await SendAsync(change, revision: null, cancellationToken);
        }
        catch (CoordinationException e) when (e.Code == ErrorCode.BadArguments && Kept.Steps.Count > 0)
        {
            Kept.Abandon("With the ACLs, the request is too large.");
            await SendAsync(change, revision: null, cancellationToken);
        }
    }

    /// <summary>Sends the change with its revision. A new history that may not start where it belongs starts in the client's chroot.</summary>
    private async Task<(PendingRevision, Rejection?)> RecordAsync(
        List<TransactionStep> change, HistoryHead head, Func<HistoryHead, Task<PendingRevision>> prepare, CancellationToken cancellationToken)
    {
        ZnodePath preferred = head.Stat is null ? await new HistoryPlacement(tree, _root).ChooseAsync(cancellationToken) : head.Path;
        if (preferred != head.Path && await tree.GetStoredAsync(preferred.Parent, cancellationToken) is not [])
        {
            PendingRevision first = await prepare(new(preferred));
            Rejection? rejection = await SendAsync(change, first, cancellationToken);
            if (rejection?.Error != ErrorCode.NoAuth)
                return (first, rejection);
        }

        PendingRevision revision = await prepare(head);
        if (revision.Purged > 0)
            _warnings.Add($"The earlier revisions were purged, because {_root} is now protected and they were not.");
        return (revision, await SendAsync(change, revision, cancellationToken));
    }

    private static bool IsConflict(ErrorCode error) => error is ErrorCode.BadVersion or ErrorCode.NodeExists or ErrorCode.NoNode or ErrorCode.NotEmpty;

    /// <summary>
    /// Whether restoring an old value would expose it to new readers. A transaction cannot set an ACL, so the znode's current ACL will
    /// apply. If that ACL allows more readers than the old one, the value counts as exposed when the znode is public or was re-created.
    /// </summary>
    private async Task<bool> ExposesAsync(ZnodePath path, ZnodeContent current, CancellationToken cancellationToken)
    {
        if (plan.Contents.GetValueOrDefault(path) is not { Data.Length: > 0, Acl: { } earlier } restored)
            return false;

        EffectiveAcl effective = await tree.GetEffectiveAsync(path, cancellationToken);
        if (restored.Inherited?.IsExposedBy(InheritedAcl.From(effective, _root)) == true)
            return true;
        if (current.Acl is not { } acl || !AclLookup.AddsReaders(acl, earlier))
            return false;
        if (AclTree.IsOpen(acl))
            return AclLookup.AddsReaders(effective.Entries, earlier) || !await tree.ServersInheritAsync(cancellationToken);
        return current.Zxid > restored.Zxid || AclLookup.IsPublic(acl);
    }

    private async Task<Dictionary<ZnodePath, ZnodeContent>> ReadReplacedAsync(CancellationToken cancellationToken)
    {
        Dictionary<ZnodePath, Znode> before = plan.Before.Znodes;
        ZnodePath[] changed =
        [
            .. from step in plan.Steps
               where step.Type is OpCode.Create or OpCode.Delete
                   || (step.Type == OpCode.SetData && !step.Data.Span.SequenceEqual(before[step.Path].Data.Span))
               select step.Path,
        ];

        // The ACL of a new znode depends on its parent's.
        IEnumerable<ZnodePath> needed = changed.Select(path => before.ContainsKey(path) || path.IsRoot ? path : path.Parent);
        await tree.LoadAsync(needed.Where(before.ContainsKey), cancellationToken);

        Dictionary<ZnodePath, ZnodeContent> replaced = [];
        foreach (ZnodePath path in changed)
        {
            replaced[path] = before.TryGetValue(path, out Znode? znode)
                ? new(znode.Data.ToArray(), await Acls.GetAsync(path, cancellationToken), znode.Stat.Czxid)
                : ZnodeContent.Missing;

            // Another client has just deleted the znode, so its ACL is unknown. The old value must not enter the history without that ACL.
            if (replaced[path] is { Data.Length: > 0, Acl: null })
                throw Failure(ErrorCode.NoNode, path);
            if (replaced[path].Acl is { } acl && AclTree.IsOpen(acl))
                replaced[path] = replaced[path] with { Inherited = InheritedAcl.From(await tree.GetEffectiveAsync(path, cancellationToken), _root) };
        }

        return replaced;
    }

    private async Task RequireNoExposureAsync(ConfigurationCommit commit, CancellationToken cancellationToken)
    {
        foreach ((ZnodePath path, ZnodeContent current) in commit.Replaced)
        {
            if (await ExposesAsync(path, current, cancellationToken))
            {
                throw new CoordinationException(
                    ErrorCode.InvalidAcl,
                    $"The ACL of {path} admits readers that its old value did not. Nothing was changed. "
                    + (plan.Contents[path].Inherited is null ? "Restrict the ACL or remove the key" : "Restrict the ACL of its section")
                    + ", and try again.",
                    path);
            }
        }
    }

    private async Task<List<TransactionStep>> AddParentsAndAclsAsync(CancellationToken cancellationToken)
    {
        List<TransactionStep> steps = [];
        if (!plan.Before.Znodes.ContainsKey(_root) && !_root.IsRoot)
        {
            Acls.AboveRoot = writer.GivesRootParentAcl ? await ParentAcl.ChooseAsync(tree, _root, cancellationToken) : null;
            for (ZnodePath path = _root.Parent; !path.IsRoot && await client.ExistsAsync(path, cancellationToken) is null; path = path.Parent)
            {
                IReadOnlyList<Acl>? acl = AclLookup.RequireComplete((await Kept.FindAsync(new(path), cancellationToken))?.Entries, path) ?? Acls.AboveRoot;
                tree.Assume(path, acl);
                steps.Insert(0, new(OpCode.Create, path, Acl: acl));
            }
        }

        await Kept.LoadAsync(from step in plan.Steps where step.Type == OpCode.Create select Kept.TargetOf(step.Path), cancellationToken);
        foreach (TransactionStep step in plan.Steps)
        {
            steps.Add(step.Type == OpCode.Create
                ? step with { Acl = AclLookup.RequireComplete(await Acls.GetAsync(step.Path, cancellationToken), step.Path) }
                : step);
        }

        return steps;
    }

    /// <summary>Sends the transaction, and throws if the server rejects the configuration change itself.</summary>
    /// <returns>Null if the transaction committed, or the reason why the server rejected the history record.</returns>
    private async Task<Rejection?> SendAsync(List<TransactionStep> change, PendingRevision? revision, CancellationToken cancellationToken)
    {
        // The kept ACLs and a new history can both need the same parent.
        List<TransactionStep> steps = [.. change, .. Kept.Steps];
        steps.AddRange(revision?.Steps.ExceptBy(Kept.Steps.Select(static step => step.Path), static step => step.Path) ?? []);
        if (await SendUntilKnownAsync(steps, revision, cancellationToken) is not { } failed)
            return null;

        int index = Math.Max(0, failed.FailedIndex);
        if (failed.Error == ErrorCode.NotEmpty && await client.ExistsAsync(steps[index].Path / RolloutPaths.History, cancellationToken) is not null)
        {
            ZnodePath nested = steps[index].Path / RolloutPaths.History;
            throw new CoordinationException(
                failed.Error, $"{nested} is the history of another configuration root. Nothing was changed. Check the root, or delete that history first.", nested);
        }

        if (index >= change.Count + Kept.Steps.Count)
            return new(failed.Error, steps[index].Path);
        if (index < change.Count || (IsConflict(failed.Error) && failed.Error != ErrorCode.NotEmpty))
            throw Failure(failed.Error, steps[index].Path);

        await Kept.AvoidAsync(steps[index].Path, failed.Error, cancellationToken);
        return await SendAsync(change, revision, cancellationToken);
    }

    /// <summary>
    /// Sends the transaction. After a lost reply, it resends only a transaction that creates a revision znode, because that create prevents
    /// a second commit.
    /// </summary>
    /// <returns>Null if the transaction committed.</returns>
    private async Task<TransactionOutcome?> SendUntilKnownAsync(
        List<TransactionStep> steps, PendingRevision? revision, CancellationToken cancellationToken)
    {
        for (int send = 1; ; send++)
        {
            try
            {
                TransactionOutcome outcome = await steps
                    .Aggregate(client.BeginTransaction(), static (transaction, step) => step.AddTo(transaction))
                    .TryCommitAsync(cancellationToken);
                return outcome.Committed || (send > 1 && await _history.ContainsAsync(revision!, cancellationToken)) ? null : outcome;
            }
            catch (CoordinationException e) when (e is OutcomeUnknownException || send > 1)
            {
                if (e is not OutcomeUnknownException || revision is null || send == MaxSends)
                {
                    throw new OutcomeUnknownException(
                        "The connection was lost before the server answered. Either all changes were applied or none; read the keys to see "
                        + "which. A server also closes the connection if the transaction exceeds its jute.maxbuffer.",
                        _root,
                        e);
                }
            }
        }
    }

    private async Task<string?> TryPurgeExposedAsync(ConfigurationCommit commit, CancellationToken cancellationToken)
    {
        HistoryHead head = plan.Before.Head;
        if (head.Stat is null)
            return null;

        try
        {
            ZnodePath directory = await new HistoryMove(client, _root).TryMoveAsync(head.Path, cancellationToken);
            Dictionary<ZnodePath, ZnodeContent> deleted = plan.Steps.Where(static step => step.Type == OpCode.Delete)
                .ToDictionary(static step => step.Path, step => commit.Replaced[step.Path]);
            return await new HistoryExposure(client, _root, directory).PurgeAsync(deleted, cancellationToken);
        }
        catch (OperationCanceledException)
        {
            return $"The check for exposed old values in the history of {_root} was canceled.";
        }
    }

    private async Task TryTrimAsync(ZnodePath directory, CancellationToken cancellationToken)
    {
        try
        {
            await _history.TrimAsync(directory, ConfigurationHistory.Kept, cancellationToken);
        }
        catch (Exception e) when (e is CoordinationException or OperationCanceledException)
        {
            // Ignore the failure. The change is already committed, and the next change trims the history.
        }
    }

    private sealed record Rejection(ErrorCode Error, ZnodePath Path);
}
