using System.Runtime.CompilerServices;
using Coordination.Recipes;
using Microsoft.AspNetCore.Mvc;

namespace LiveBoard;

/// <summary>The HTTP API of the tour's page: one stream of server-sent events, and an endpoint for each button.</summary>
internal sealed class TourEndpoints(TourInstance[] instances, TourServers servers, TourObserver observer, Timeline timeline)
{
    public void Map(WebApplication app, IConfigurationWriter settings)
    {
        CancellationToken stopping = app.Lifetime.ApplicationStopping;
        app.MapGet("/api/tour", (CancellationToken aborted) => TypedResults.ServerSentEvents(StreamAsync(stopping, aborted)));
        app.MapPut("/api/motto", async ([FromBody] string motto, CancellationToken aborted) =>
        {
            await settings.SetAsync(BoardSettings.MottoKey, motto, cancellationToken: aborted);
            return Results.Ok();
        });

        // A reload aborts this request, but the server must still restart.
        app.MapDelete("/api/leader/{id:long}", (long id) => servers.StopLeaderAsync(id, stopping));
        foreach (TourInstance instance in instances)
        {
            RouteGroupBuilder group = app.MapGroup($"/api/instances/{instance.Id}");
            group.MapDelete("", instance.Crash);
            group.MapPost("/lock", instance.Take);
            group.MapDelete("/lock", instance.ReleaseAsync);
        }
    }

    private async IAsyncEnumerable<TourState> StreamAsync(CancellationToken stopping, [EnumeratorCancellation] CancellationToken aborted)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(200));
        do
        {
            IReadOnlyList<ServerRow> rows = await servers.ReadAsync(aborted);
            yield return new TourState(
                [.. instances.Select(instance => instance.Card)],
                observer.View,
                rows,
                servers.CanStopLeader,
                BoardServices.SessionTimeout.TotalSeconds,
                timeline.Entries);
        }
        while (await timer.WaitForNextTickAsync(aborted) && !stopping.IsCancellationRequested);
    }
}
