using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Commits a plan and its revision in one transaction. It fails if a znode that the plan relies on has changed.</summary>
internal sealed class ConfigurationTransaction(ICoordinationClient client, ConfigurationWriter writer, ConfigurationPlan plan)
{
    private const int MaxSends = 3;

    private readonly ZnodePath _root = plan.Before.Root;
    private readonly ConfigurationHistory _history = new(client, plan.Before.Root);
    private readonly AclLookup _acls = new(client, plan);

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

    public async Task<ConfigurationCommit> CommitAsync(string? message, CancellationToken cancellationToken)
    {
        ConfigurationCommit commit = await StoreAsync(message, cancellationToken);
        return await TryPurgeExposedAsync(commit, cancellationToken) is { } exposure
            ? new(plan, commit.Replaced) { Revision = commit.Revision, Warning = $"{exposure} {commit.Warning}".TrimEnd() }
            : commit;
    }

    private async Task<ConfigurationCommit> StoreAsync(string? message, CancellationToken cancellationToken)
    {
        var commit = new ConfigurationCommit(plan, await ReadReplacedAsync(cancellationToken));
        if (commit.Replaced.Count == 0)
            return commit;

        List<TransactionStep> change = await AddParentsAndAclsAsync(cancellationToken);
        IReadOnlyList<Acl>? rootAcl = await _acls.GetAsync(_root, cancellationToken);
        StoredConfiguration current = plan.Before;
        string? problem = current.Head.Problem?.Message;
        string? warning = current.Head.Warning;
        for (int attempt = 1; problem is null; attempt++)
        {
            PendingRevision revision;
            Rejection? rejection;
            try
            {
                revision = await _history.PrepareAsync(current, commit, writer.Author, message, rootAcl, cancellationToken);
                if (revision.Purged > 0)
                    warning = $"The earlier revisions were purged, because {_root} is now protected and they were not. {warning}".TrimEnd();
                rejection = await SendAsync(change, revision, cancellationToken);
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
                return new(plan, commit.Replaced) { Revision = revision.Number, Warning = warning };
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

        await SendAsync(change, revision: null, cancellationToken);
        return new(plan, commit.Replaced) { Warning = $"The change is not in the history, where it appears as a gap. {problem} {warning}".TrimEnd() };
    }

    private static bool IsConflict(ErrorCode error) => error is ErrorCode.BadVersion or ErrorCode.NodeExists or ErrorCode.NoNode or ErrorCode.NotEmpty;

    /// <summary>
    /// Whether restoring an old value would expose it to new readers. A transaction cannot set an ACL, so the znode's current ACL will
    /// apply. If that ACL allows more readers than the old one, the value counts as exposed when the znode is public or was re-created.
    /// </summary>
    private static bool Exposes(ZnodeContent? restored, ZnodeContent current) =>
        restored is { Data.Length: > 0, Acl: { } earlier } && current.Acl is { } acl
        && AclLookup.AddsReaders(acl, earlier) && (current.Zxid > restored.Zxid || AclLookup.IsPublic(acl));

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
        await _acls.LoadAsync(changed.Where(before.ContainsKey), cancellationToken);

        Dictionary<ZnodePath, ZnodeContent> replaced = [];
        foreach (ZnodePath path in changed)
        {
            replaced[path] = before.TryGetValue(path, out Znode? znode)
                ? new(znode.Data.ToArray(), await _acls.GetAsync(path, cancellationToken), znode.Stat.Czxid)
                : ZnodeContent.Missing;

            // Another client has just deleted the znode, so its ACL is unknown. The old value must not enter the history without that ACL.
            if (replaced[path] is { Data.Length: > 0, Acl: null })
                throw Failure(ErrorCode.NoNode, path);
            if (Exposes(plan.Contents.GetValueOrDefault(path), replaced[path]))
            {
                throw new CoordinationException(
                    ErrorCode.InvalidAcl,
                    $"The ACL of {path} admits readers that its old value did not. Nothing was changed. "
                    + "Restrict the ACL or remove the key, and try again.",
                    path);
            }
        }

        return replaced;
    }

    private async Task<List<TransactionStep>> AddParentsAndAclsAsync(CancellationToken cancellationToken)
    {
        List<TransactionStep> steps = [];
        if (!plan.Before.Znodes.ContainsKey(_root) && !_root.IsRoot)
        {
            for (ZnodePath path = _root.Parent; !path.IsRoot && await client.ExistsAsync(path, cancellationToken) is null; path = path.Parent)
                steps.Insert(0, new(OpCode.Create, path));
        }

        foreach (TransactionStep step in plan.Steps)
        {
            steps.Add(step.Type == OpCode.Create
                ? step with { Acl = AclLookup.RequireComplete(await _acls.GetAsync(step.Path, cancellationToken), step.Path) }
                : step);
        }

        return steps;
    }

    /// <summary>Sends the transaction, and throws if the server rejects the configuration change itself.</summary>
    /// <returns>Null if the transaction committed, or the reason why the server rejected the history record.</returns>
    private async Task<Rejection?> SendAsync(List<TransactionStep> change, PendingRevision? revision, CancellationToken cancellationToken)
    {
        List<TransactionStep> steps = [.. change, .. revision?.Steps ?? []];
        if (await SendUntilKnownAsync(steps, revision, cancellationToken) is not { } failed)
            return null;

        int index = Math.Max(0, failed.FailedIndex);
        return index < change.Count ? throw Failure(failed.Error, steps[index].Path) : new(failed.Error, steps[index].Path);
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
                    .CommitAsync(cancellationToken);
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
        // Skip the check unless a reader may have lost access to a znode. That requires an ACL change (Aversion > 0) or a write that the
        // history did not record, which may have re-created the znode with another ACL.
        StoredConfiguration before = plan.Before;
        if (before.Head.Stat is null || !(before.Znodes.Values.Any(static znode => znode.Stat.Aversion > 0) || before.Head.HasGap(before)))
            return null;

        try
        {
            return await new HistoryExposure(client, _root, before.Head.Path).PurgeAsync(commit.Replaced, cancellationToken);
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
