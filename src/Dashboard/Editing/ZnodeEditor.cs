using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Protocol;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Coordination.Dashboard;

/// <summary>Checks and applies writes. A write succeeds only if the znode is still as the viewer saw it.</summary>
/// <param name="client">The client.</param>
/// <param name="validate">The application's own check.</param>
/// <param name="logger">Records who changed what.</param>
/// <param name="invalidate">Discards cached views, so that the viewer sees the outcome of a write.</param>
internal sealed class ZnodeEditor(ICoordinationClient client, Func<ZnodePath, string, string?>? validate, ILogger logger, Action invalidate)
{
    private static readonly CreateOptions WithParents = new() { CreateParents = true, PersistentParents = true };

    public static RefusalException Explain(CoordinationException exception) => exception switch
    {
        VersionMismatchException => Conflict("The znode was changed after you opened it. Nothing was written."),
        ZnodeNotFoundException => Conflict("The znode was deleted after you opened it. Nothing was written."),
        ZnodeExistsException => Conflict("A znode with this name already exists. Edit it instead."),
        ZnodeNotEmptyException => Conflict("The znode has children. Delete them first."),
        AccessDeniedException => new(StatusCodes.Status403Forbidden, "The znode's ACL does not permit the dashboard's client to do this."),
        OutcomeUnknownException => new(
            StatusCodes.Status503ServiceUnavailable, "The connection was lost, and the write may have been applied. Check the current value."),
        ConnectionUnavailableException or SessionLostException => new(StatusCodes.Status503ServiceUnavailable, exception.Message),
        _ => new(StatusCodes.Status422UnprocessableEntity, exception.Message),
    };

    public async Task<JsonObject> CheckAsync(ZnodeChange change, CancellationToken cancellationToken)
    {
        string text = TextOf(change);
        string? before = change.Version is not null && await client.TryGetAsync(change.Path, cancellationToken) is { } znode
            ? StoredValue.From(znode.Data).Text
            : null;
        return new()
        {
            ["error"] = FindError(change.Path, before, text),
            ["warnings"] = ViewJson.List(ValueCheck.FindWarnings(before, text).Select(static warning => (JsonNode)warning)),
        };
    }

    public Task<JsonObject> SaveAsync(ZnodeChange change, CancellationToken cancellationToken) =>
        ApplyAsync(change, change.Version is null ? "created" : "changed", async () =>
        {
            string text = TextOf(change);
            Znode? current = change.Version is null ? null : await ReadUnchangedAsync(change, cancellationToken);
            var value = StoredValue.From(current?.Data ?? ReadOnlyMemory<byte>.Empty);
            string? error = value.Text is null
                ? "The current value is binary, so the dashboard does not replace it with text."
                : FindError(change.Path, current is null ? null : value.Text, text);
            if (error is not null)
                throw new RefusalException(StatusCodes.Status422UnprocessableEntity, error);

            if (current is null)
                await client.CreateAsync(change.Path, value.Encode(text), WithParents, cancellationToken);
            else
                await client.SetAsync(change.Path, value.Encode(text), current.Stat.Version, cancellationToken);
        });

    public Task<JsonObject> DeleteAsync(ZnodeChange change, CancellationToken cancellationToken) => ApplyAsync(change, "deleted", async () =>
    {
        if (change.Version is null || change.Path.IsRoot)
            throw new RefusalException(StatusCodes.Status400BadRequest, "A delete needs a znode other than the root, and its version.");

        Znode current = await ReadUnchangedAsync(change, cancellationToken);
        if (!await client.DeleteAsync(change.Path, current.Stat.Version, cancellationToken: cancellationToken))
            throw new ZnodeNotFoundException(change.Path);
    });

    private static RefusalException Conflict(string message) => new(StatusCodes.Status409Conflict, message);

    private static string TextOf(ZnodeChange change) =>
        change.Text ?? throw new RefusalException(StatusCodes.Status400BadRequest, "The request has no text.");

    private string? FindError(ZnodePath path, string? before, string after) =>
        ValueCheck.FindError(path, before, after) ?? validate?.Invoke(path, after);

    private async Task<JsonObject> ApplyAsync(ZnodeChange change, string action, Func<Task> write)
    {
        try
        {
            await write();
            logger.ZnodeChanged(change.User, action, change.Path.Value);
            return [];
        }
        finally
        {
            invalidate();
        }
    }

    private async Task<Znode> ReadUnchangedAsync(ZnodeChange change, CancellationToken cancellationToken)
    {
        Znode current = await client.TryGetAsync(change.Path, cancellationToken) ?? throw new ZnodeNotFoundException(change.Path);
        return current.Stat.Version == change.Version && ViewJson.Hex(current.Stat.Czxid) == change.Created
            ? current
            : throw new VersionMismatchException(change.Path);
    }
}
