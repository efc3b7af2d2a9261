using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Client.Tests;

public sealed class DisposeRaceTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(5)]
    [InlineData(40)]
    public async Task Every_call_completes_when_the_client_is_disposed_during_a_disconnect(int milliseconds)
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider() }, cancellation);
        await using FaultProxy proxy = FaultProxy.Start(server.ConnectionString);
        CoordinationClient client = TestClient.Create(proxy.ConnectionString);
        await client.ConnectAsync(cancellation);
        await client.CreateAsync("/x", cancellationToken: cancellation);
        SessionInfo session = client.Session;
        using var views = new Recorder<ZnodeView>(client.Observe("/x"));
        Task hold = client.WaitUntilDeletedAsync("/x", CancellationToken.None).AsTask();
        using var some = new CancellationTokenSource();

        Task[] calls = [.. Enumerable.Range(0, TestScale.Of(4_000, 10_000, 10_000)).Select(number => (number % 4) switch
        {
            0 => client.SetAsync("/x", new byte[10], cancellationToken: CancellationToken.None).AsTask(),
            1 => client.GetChildrenAsync("/", CancellationToken.None).AsTask(),
            2 => client.TryGetAsync("/x", some.Token).AsTask(),
            _ => (Task)client.TrySetAsync("/x", new byte[10], expectedVersion: 7, some.Token).AsTask(),
        })];
        // This delay only varies the moment of the disconnect. It does not wait for any event.
        await Task.Delay(milliseconds, cancellation);
        proxy.CutAll();
        Task cancelling = some.CancelAsync();
        Task[] disposing = [.. Enumerable.Range(0, 3).Select(_ => Task.Run(async () => await client.DisposeAsync(), cancellation))];

        await Task.WhenAll([.. disposing, cancelling]).WaitAsync(Hang.Limit, cancellation);
        await Task.WhenAll(calls.Append(hold)).ContinueWith(static _ => { }, TaskScheduler.Default).WaitAsync(Hang.Limit, cancellation);
        Assert.All(calls.Append(hold), static call => Assert.True(
            call.IsCompletedSuccessfully || call.IsCanceled || call.Exception!.InnerException is ObjectDisposedException or CoordinationException,
            $"{call.Exception}"));
        Assert.True(session.Lost.IsCancellationRequested);
        Assert.Equal(TimeSpan.Zero, session.SafeFor);
    }
}
