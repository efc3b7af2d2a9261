using System.Reactive.Linq;
using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Coordination.Recipes;
using Microsoft.AspNetCore.Mvc;

namespace LiveBoard;

/// <summary>The HTTP API of the page: one stream of server-sent events, and an endpoint for each button.</summary>
internal static class BoardEndpoints
{
    /// <param name="app">The application.</param>
    /// <param name="servers">The servers that the page lists, if this process runs any.</param>
    public static void MapBoard(this WebApplication app, IObservable<IReadOnlyList<ServerRow>>? servers = null)
    {
        app.MapGet("/api/board", (BoardFeed feed, IHostApplicationLifetime lifetime, CancellationToken aborted) =>
        {
            IObservable<BoardState> states = servers?.CombineLatest(feed.States, (rows, state) => state with { Servers = rows }) ?? feed.States;
            return TypedResults.ServerSentEvents(StreamAsync(states, lifetime.ApplicationStopping, aborted));
        });
        app.MapPost("/api/resign", (BoardLeader leader) => leader.Resign());
        app.MapPost("/api/lock", (BoardLock boardLock) => boardLock.Take());
        app.MapDelete("/api/lock", (BoardLock boardLock) => boardLock.ReleaseAsync());
        app.MapPut("/api/motto", async ([FromBody] string motto, IConfigurationWriter settings, CancellationToken aborted) =>
        {
            await settings.SetAsync(BoardSettings.MottoKey, motto, cancellationToken: aborted);
            return Results.Ok();
        });
    }

    /// <summary>Streams states to one browser until it disconnects or the application stops. A slow browser skips old states.</summary>
    private static async IAsyncEnumerable<BoardState> StreamAsync(
        IObservable<BoardState> states, CancellationToken stopping, [EnumeratorCancellation] CancellationToken aborted)
    {
        var newest = Channel.CreateBounded<BoardState>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropOldest });
        using IDisposable subscription = states.Subscribe(state => newest.Writer.TryWrite(state));
        using CancellationTokenRegistration stop = stopping.Register(() => newest.Writer.TryComplete());
        await foreach (BoardState state in newest.Reader.ReadAllAsync(aborted))
            yield return state;
    }
}
