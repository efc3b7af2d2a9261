using System.Text.Json.Nodes;
using Coordination.Recipes;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Coordination.Dashboard;

internal sealed class JobEditor(ScheduledJobManager jobs, ILogger logger, Action invalidate)
{
    public Task<JsonObject> TriggerAsync(ZnodeChange change, CancellationToken cancellationToken) =>
        ApplyAsync(change, "triggered", jobs.TriggerAsync, cancellationToken);

    public Task<JsonObject> PauseAsync(ZnodeChange change, CancellationToken cancellationToken) =>
        ApplyAsync(change, "paused", jobs.PauseAsync, cancellationToken);

    public Task<JsonObject> ResumeAsync(ZnodeChange change, CancellationToken cancellationToken) =>
        ApplyAsync(change, "resumed", jobs.ResumeAsync, cancellationToken);

    private async Task<JsonObject> ApplyAsync(
        ZnodeChange change, string action, Func<string, CancellationToken, Task<ScheduledJobStatus>> write, CancellationToken cancellationToken)
    {
        if (change.Path.IsRoot || change.Path.Parent != jobs.BasePath)
            throw new RequestRejectedException(StatusCodes.Status400BadRequest, $"The path is not that of a job under {jobs.BasePath}.");

        try
        {
            ScheduledJobStatus job = await write(change.Path.Name, cancellationToken);
            logger.ZnodeChanged(change.User, action, change.Path.Value);
            return new() { ["instances"] = job.Instances };
        }
        catch (ArgumentException e)
        {
            throw new RequestRejectedException(StatusCodes.Status400BadRequest, "The name of the job is not valid.", e);
        }
        finally
        {
            invalidate();
        }
    }
}
