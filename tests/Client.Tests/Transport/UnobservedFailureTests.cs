using System.Collections.Concurrent;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>
/// The client must observe all its failed tasks, or the runtime raises <c>UnobservedTaskException</c> in the application.
/// </summary>
[Collection(nameof(NonParallel))]
public sealed class UnobservedFailureTests
{
    [Fact]
    public async Task Reads_that_are_denied_to_a_tree_watch_leave_no_unobserved_task_exception() =>
        Assert.DoesNotContain(await UnobservedAsync(ReadForbiddenTreeAsync), static text => text.Contains("/forbidden", StringComparison.Ordinal));

    [Fact]
    public async Task Disposal_during_a_create_with_SurviveLostReply_leaves_no_unobserved_exception() =>
        Assert.DoesNotContain(await UnobservedAsync(CloseDuringCreateAsync), static text => text.Contains(nameof(GuaranteedDeletes), StringComparison.Ordinal));

    private static async Task ReadForbiddenTreeAsync()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        using var changes = new Recorder<TreeChange>(client.ObserveTree("/forbidden"));
        using ScriptedServer.Peer peer = await server.AcceptSessionAsync();
        await peer.ReplyAsync((await peer.ReadRequestAsync()).Header.Xid, ErrorCode.Ok);
        for (int i = 0; i < 2; i++)
            await peer.ReplyAsync((await peer.ReadRequestAsync()).Header.Xid, ErrorCode.NoAuth);
        await Assert.ThrowsAsync<AccessDeniedException>(() => changes.Completion);
    }

    private static async Task CloseDuringCreateAsync()
    {
        var clock = new ObservedTimeProvider();
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.From(new() { ConnectionString = server.ConnectionString }, clock: clock, pauses: clock);
        Task creating = client.CreateAsync("/x", options: new() { SurviveLostReply = true }, cancellationToken: Cancellation).AsTask();
        using ScriptedServer.Peer peer = await server.AcceptSessionAsync();
        await peer.ReadRequestAsync();
        Task closing = client.DisposeAsync().AsTask();
        Assert.Equal(OpCode.CloseSession, (await peer.ReadRequestAsync()).Header.Type);
        clock.Advance(TimeSpan.FromSeconds(2));
        await closing.WaitAsync(Hang.Limit, Cancellation);
        await Assert.ThrowsAsync<ObjectDisposedException>(() => creating);
    }

    private static async Task<IReadOnlyCollection<string>> UnobservedAsync(Func<Task> act)
    {
        Collect();
        var unobserved = new ConcurrentQueue<string>();
        void Note(object? sender, UnobservedTaskExceptionEventArgs e) => unobserved.Enqueue(e.Exception.ToString());
        TaskScheduler.UnobservedTaskException += Note;
        try
        {
            await act();
            Collect();
        }
        finally
        {
            TaskScheduler.UnobservedTaskException -= Note;
        }

        return unobserved;
    }

    private static void Collect()
    {
        for (int i = 0; i < 3; i++)
        {
            GC.Collect();
            GC.WaitForPendingFinalizers();
        }
    }
}
