using System.Globalization;
using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Inspection;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Coordination.Dashboard;

/// <summary>Retries or deletes the queue item with the znode <c>change.Path</c> and the czxid <c>change.Created</c>.</summary>
internal sealed class QueueEditor(QueueActions actions, ILogger logger, Action invalidate)
{
    public Task<JsonObject> RetryAsync(ZnodeChange change, CancellationToken cancellationToken) =>
        ApplyAsync(change, "requested a retry of", item => actions.RetryAsync(item, cancellationToken), cancellationToken);

    public Task<JsonObject> DeleteAsync(ZnodeChange change, CancellationToken cancellationToken) =>
        ApplyAsync(change, "deleted the queue item", item => actions.DeleteAsync(item, change.Force, cancellationToken), cancellationToken);

    private async Task<JsonObject> ApplyAsync(
        ZnodeChange change, string action, Func<QueueItemStatus, Task<string>> write, CancellationToken cancellationToken)
    {
        if (change.Created is not ['0', 'x', .. var digits] || !long.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out long czxid))
            throw new RequestRejectedException(StatusCodes.Status400BadRequest, "The request does not identify an item.");

        try
        {
            string message = await write(await actions.FindAsync(change.Path, czxid, cancellationToken));
            logger.ZnodeChanged(change.User, action, change.Path.Value);
            return new() { ["message"] = message };
        }
        catch (CoordinationException e) when (e.Code == ErrorCode.NoNode)
        {
            throw new RequestRejectedException(StatusCodes.Status409Conflict, e.Message, e);
        }
        finally
        {
            invalidate();
        }
    }
}
