using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Coordination.Dashboard;

/// <summary>Validates and applies writes. A write succeeds only if the znode has not changed since the viewer saw it.</summary>
/// <param name="configurationPath">The configuration root to assume for znodes under this path if no other root is known.</param>
/// <param name="validate">The application's own validation callback.</param>
/// <param name="invalidate">Discards cached views, so that the viewer sees the outcome of a write.</param>
internal sealed class ZnodeEditor(
    ICoordinationClient client, ZnodePath configurationPath, Func<ZnodePath, string, string?>? validate, ILogger logger, Action invalidate)
{
    public static RequestRejectedException Explain(CoordinationException exception) => exception switch
    {
        VersionMismatchException => Conflict("The znode was changed after you opened it. Nothing was written."),
        ZnodeNotFoundException => Conflict("The znode was deleted after you opened it. Nothing was written."),
        ZnodeExistsException => Conflict("A znode with this name already exists. Edit it instead."),
        ZnodeNotEmptyException => Conflict("The znode has children. Delete them first."),
        AccessDeniedException => new(StatusCodes.Status403Forbidden, "The znode's ACL does not permit the dashboard's client to do this."),
        OutcomeUnknownException => new(
            StatusCodes.Status503ServiceUnavailable, "The connection was lost, and the write may have been applied. Check the current value."),
        ConnectionUnavailableException => new(
            StatusCodes.Status503ServiceUnavailable, "The dashboard could not reach a server. Check the current value before you try again."),
        SessionLostException => new(StatusCodes.Status503ServiceUnavailable, exception.Message),
        { Code: ErrorCode.BadVersion } => Conflict(exception.Message),
        { Code: ErrorCode.NoAuth } => new(StatusCodes.Status403Forbidden, exception.Message),
        _ => new(StatusCodes.Status422UnprocessableEntity, exception.Message),
    };

    public async Task<JsonObject> CheckAsync(ZnodeChange change, CancellationToken cancellationToken)
    {
        string text = TextOf(change);
        if (change.Key is not null)
        {
            KeyEdit edit = await KeyEdit.PlanAsync(client, change, text, cancellationToken);
            return new()
            {
                ["error"] = FindError(edit),
                ["warnings"] = Warnings(edit.Plan.Before.Snapshot.Values.GetValueOrDefault(edit.Key), text),
                ["destination"] = new JsonObject { ["key"] = edit.Key, ["root"] = edit.Target.Writer.Root.Value },
            };
        }

        Znode? znode = change.Version is null ? null : await client.TryGetAsync(change.Path, cancellationToken);
        var value = StoredValue.From(znode?.Data ?? ReadOnlyMemory<byte>.Empty);
        RequestRoom.Require(value.Encode(text).Length, client.MaxRequestSize, change.Path);
        string? before = znode is null ? null : value.Text;
        string? error = await FindErrorAsync(change, before, text, cancellationToken);
        return new() { ["error"] = error, ["warnings"] = error is null ? Warnings(before, text) : [] };
    }

    public Task<JsonObject> SaveAsync(ZnodeChange change, CancellationToken cancellationToken) =>
        ApplyAsync(() => change.Key is null ? SaveZnodeAsync(change, cancellationToken) : SaveKeyAsync(change, cancellationToken));

    public Task<JsonObject> DeleteAsync(ZnodeChange change, CancellationToken cancellationToken) => ApplyAsync(async () =>
    {
        if (change.Version is null || change.Path.IsRoot)
            throw new RequestRejectedException(StatusCodes.Status400BadRequest, "A delete needs a znode other than the root, and its version.");

        Scope scope = await ReadScopeAsync(change, cancellationToken);
        Znode current = await ReadUnchangedAsync(change, cancellationToken);
        if (scope is { Target: { } target, Stored: { } stored } && stored.Root != change.Path)
            return await target.CommitAsync(stored.PlanDeleteZnode(change.Path), change.Message, () => Log(change, "deleted"), cancellationToken);

        if (!await client.DeleteAsync(change.Path, current.Stat.Version, cancellationToken: cancellationToken))
            throw new ZnodeNotFoundException(change.Path);
        Log(change, "deleted");
        return scope.Unrecorded();
    });

    public Task<JsonObject> RollBackAsync(ZnodeChange change, CancellationToken cancellationToken) => ApplyAsync(async () =>
    {
        long revision = change.Revision ?? throw new RequestRejectedException(StatusCodes.Status400BadRequest, "The request has no revision.");
        ConfigurationTarget target = await ConfigurationTarget.OfPageAsync(client, change.Path, change.User, cancellationToken);
        ConfigurationPlan plan = await target.Writer.PlanRollbackAsync(revision, change.Force, cancellationToken);
        if (ViewJson.Hex(plan.Before.Zxid) != change.Created)
            throw Conflict("The configuration was changed after you opened this comparison. Nothing was written. Open it again.");
        Refuse(FindError(plan));
        return await target.CommitAsync(plan, change.Message, () => Log(change with { Path = plan.Before.Root }, "rolled back"), cancellationToken);
    });

    /// <summary>Reverts the revision <c>change.Revision</c>, provided that nothing was written after it.</summary>
    public Task<JsonObject> UndoAsync(ZnodeChange change, CancellationToken cancellationToken) => ApplyAsync(async () =>
    {
        long revision = change.Revision ?? throw new RequestRejectedException(StatusCodes.Status400BadRequest, "The request has no revision.");
        ConfigurationTarget target = await ConfigurationTarget.OfPageAsync(client, change.Path, change.User, cancellationToken);
        ConfigurationPlan plan = await target.Writer.PlanRollbackAsync(revision - 1, force: true, cancellationToken);
        if (plan.CrossesGap || plan.UndoneChangeCount != 1)
            throw Conflict("The configuration was changed again after your edit. Nothing was written. Roll it back from the history.");
        Refuse(FindError(plan));
        return await target.CommitAsync(
            plan, Invariant($"{UndoneRevisions.Undo}{revision}"), () => Log(change, "undid the last change of"), cancellationToken);
    });

    public Task<JsonObject> PurgeAsync(ZnodeChange change, CancellationToken cancellationToken) => ApplyAsync(async () =>
    {
        ConfigurationWriter writer = (await ConfigurationTarget.OfPageAsync(client, change.Path, change.User, cancellationToken)).Writer;
        await writer.PurgeHistoryAsync(cancellationToken);
        Log(change with { Path = writer.Root }, "purged the history of");
        return [];
    });

    private static JsonArray Warnings(string? before, string after) =>
        ViewJson.List(ValueCheck.FindWarnings(before, after).Select(static warning => (JsonNode)warning));

    private static void Refuse(string? error)
    {
        if (error is not null)
            throw new RequestRejectedException(StatusCodes.Status422UnprocessableEntity, error);
    }

    /// <summary>Detects znodes whose paths differ only in case. They map to the same key, and applications use only one of them.</summary>
    private static string? FindDuplicate(ZnodeChange change, ConfigurationPlan plan) =>
        plan.After.GetKey(change.Path) is { } key && plan.After.GetPaths(key) is { Count: > 1 } paths && paths.Contains(change.Path)
        && (change.Version is null || paths[^1] != change.Path)
            ? $"{paths.Last(path => path != change.Path)} holds the same key, and applications use only one of the two. Edit it instead, or delete it first."
            : null;

    private static RequestRejectedException Conflict(string message) => new(StatusCodes.Status409Conflict, message);

    private static string TextOf(ZnodeChange change) =>
        change.Text ?? throw new RequestRejectedException(StatusCodes.Status400BadRequest, "The request has no text.");

    /// <summary>Only a znode in a configuration must stay a document that a configuration source accepts.</summary>
    private async Task<string?> FindErrorAsync(ZnodeChange change, string? before, string after, CancellationToken cancellationToken) =>
        ValueCheck.FindError(change.Path, before, after) is { } error && (await ReadScopeAsync(change, cancellationToken)).IsConfiguration
            ? error
            : validate?.Invoke(change.Path, after);

    private string? FindError(KeyEdit edit) => ValueCheck.FindError(edit.Path, before: null, edit.Text) ?? validate?.Invoke(edit.Path, edit.Text);

    /// <summary>Validates each value that a rollback writes, except for parent znodes without data.</summary>
    private string? FindError(ConfigurationPlan plan)
    {
        Dictionary<ZnodePath, Znode> before = plan.Before.Snapshot.Znodes.ToDictionary(static znode => znode.Path);
        HashSet<ZnodePath> parents =
            [plan.Before.Root, .. plan.After.Znodes.Where(static znode => !znode.Path.IsRoot).Select(static znode => znode.Path.Parent)];
        foreach (Znode znode in plan.After.Znodes.Where(znode => !znode.Data.IsEmpty || !parents.Contains(znode.Path)))
        {
            bool isKept = before.TryGetValue(znode.Path, out Znode? old) && old.Data.Span.SequenceEqual(znode.Data.Span);
            if (!isKept && StoredValue.From(znode.Data).Text is { } text && validate?.Invoke(znode.Path, text) is { } error)
                return $"{znode.Path}: {error}";
        }

        return null;
    }

    private void Log(ZnodeChange change, string action) => logger.ZnodeChanged(change.User, action, change.Path.Value);

    private async Task<JsonObject> ApplyAsync(Func<Task<JsonObject>> write)
    {
        try
        {
            return await write();
        }
        finally
        {
            invalidate();
        }
    }

    private async Task<JsonObject> SaveKeyAsync(ZnodeChange change, CancellationToken cancellationToken)
    {
        KeyEdit edit = await KeyEdit.PlanAsync(client, change, TextOf(change), cancellationToken);
        if (change.Version is not null)
            await ReadUnchangedAsync(change, cancellationToken);
        Refuse(FindError(edit));

        string action = edit.Plan.Before.Snapshot.Znodes.Any(znode => znode.Path == edit.Path) ? "changed" : "created";
        return await edit.Target.CommitAsync(edit.Plan, change.Message, () => Log(change with { Path = edit.Path }, action), cancellationToken);
    }

    private async Task<JsonObject> SaveZnodeAsync(ZnodeChange change, CancellationToken cancellationToken)
    {
        string text = TextOf(change);
        Znode? current = change.Version is null ? null : await ReadUnchangedAsync(change, cancellationToken);
        var value = StoredValue.From(current?.Data ?? ReadOnlyMemory<byte>.Empty);
        RequestRoom.Require(value.Encode(text).Length, client.MaxRequestSize, change.Path);
        Refuse(value.Text is null
            ? "The current value is binary, so the dashboard does not replace it with text."
            : await FindErrorAsync(change, current is null ? null : value.Text, text, cancellationToken));

        string action = current is null ? "created" : "changed";
        Scope scope = await ReadScopeAsync(change, cancellationToken);
        if (scope is { Target: { } target, Stored: { } stored })
        {
            if (current is not null)
                await ReadUnchangedAsync(change, cancellationToken);
            else if (await client.ExistsAsync(change.Path, cancellationToken) is not null)
                throw new ZnodeExistsException(change.Path);

            ConfigurationPlan plan = stored.PlanSetZnode(change.Path, value.Encode(text));
            Refuse(FindDuplicate(change, plan));
            return await target.CommitAsync(plan, change.Message, () => Log(change, action), cancellationToken);
        }

        if (current is null)
            await CreateUnrecordedAsync(change.Path, value.Encode(text), scope, cancellationToken);
        else
            await client.SetAsync(change.Path, value.Encode(text), current.Stat.Version, cancellationToken);
        Log(change, action);
        return scope.Unrecorded();
    }

    private async Task CreateUnrecordedAsync(ZnodePath path, ReadOnlyMemory<byte> data, Scope scope, CancellationToken cancellationToken)
    {
        var tree = new AclTree(client);
        await client.SyncAsync(path, cancellationToken);
        IReadOnlyList<Acl>? acl = scope.Problem is null
            ? await ParentAcl.ChooseAsync(tree, path, cancellationToken)
            : await UnrecordedKey.ChooseAclAsync(client, tree, scope.Root, path, cancellationToken);
        if (acl is not null)
            await ParentAcl.CreateParentsAsync(client, tree, path, acl, cancellationToken);
        await client.CreateAsync(path, data, new() { CreateParents = true, PersistentParents = true, Acl = acl }, cancellationToken);
    }

    /// <summary>
    /// Reads the configuration that contains a znode. Call this method before the final check that the znode is unchanged, so that the
    /// result cannot include a change that the viewer has not seen.
    /// </summary>
    private async Task<Scope> ReadScopeAsync(ZnodeChange change, CancellationToken cancellationToken)
    {
        ZnodePath root = change.Page ?? configurationPath;
        ConfigurationTarget? target = null;
        try
        {
            target = await ConfigurationTarget.FindAsync(client, change.Path, change.User, cancellationToken);
            if (target is null && change.Path.IsAtOrBelow(root) && !RolloutPaths.IsReserved(change.Path))
                target = await ConfigurationTarget.AtAsync(client, root, change.User, cancellationToken);
            return target is not null && change.Path.IsAtOrBelow(target.Writer.Root)
                ? new(target, await target.Writer.ReadAsync(cancellationToken))
                : new();
        }
        catch (Exception e) when (e is AccessDeniedException or InvalidDataException or TimeoutException)
        {
            return new(Problem: e.Message, Root: target?.Writer.Root ?? root);
        }
    }

    private async Task<Znode> ReadUnchangedAsync(ZnodeChange change, CancellationToken cancellationToken)
    {
        Znode current = await client.TryGetAsync(change.Path, cancellationToken) ?? throw new ZnodeNotFoundException(change.Path);
        return current.Stat.Version == change.Version && ViewJson.Hex(current.Stat.Czxid) == change.Created
            ? current
            : throw new VersionMismatchException(change.Path);
    }

    /// <summary>
    /// The configuration that contains a znode, or why it cannot be read. Both are null if the znode is in no configuration.
    /// </summary>
    private sealed record Scope(ConfigurationTarget? Target = null, StoredConfiguration? Stored = null, string? Problem = null, ZnodePath Root = default)
    {
        public bool IsConfiguration => Target is not null || Problem is not null;

        public JsonObject Unrecorded() => Problem is null ? [] : new()
        {
            ["root"] = Root.Value,
            ["warning"] = $"The change is not in the history, because the dashboard cannot read the whole configuration. {Problem} "
                + "It also cannot check for exposed keys, or keep the ACL of a deleted znode.",
        };
    }
}
