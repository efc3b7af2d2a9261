using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>A reader times out behind another reader of its client, while a check of the writers is in flight.</summary>
public sealed class SharedCheckTests : IAsyncLifetime
{
    private const string Path = "/locks/shared";

    private static readonly QueueRules Rules = QueueRules.ReaderWriter();

    private readonly LocalQueues _queues = new();
    private RequestLog _log = null!;
    private IDistributedLockHandle _writer = null!;
    private QueueObserver _observer = null!;
    private Contender _reader = null!;

    public async ValueTask InitializeAsync()
    {
        _log = await RequestLog.StartAsync();
        _writer = await _log.Other.CreateReaderWriterLock(Path).AcquireWriteLockAsync();
        _observer = new(RecipeContext.Of(_log.Client), Path, Rules, Rules.Kinds[0]);
        Contender first = await JoinAsync();
        _reader = await JoinAsync();
        await _observer.ReadPositionAsync(first, _observer.NewReader(), CancellationToken.None);
        _log.Requests.Clear();
    }

    public ValueTask DisposeAsync() => _log.DisposeAsync();

    [Fact]
    public async Task A_check_from_before_the_timeout_does_not_hide_a_release()
    {
        await _writer.DisposeAsync();

        Assert.Equal(0, await CountBlockersAfterChecksAsync(_reader.Sequence));
    }

    [Fact]
    public async Task A_check_from_after_the_timeout_answers_without_a_request()
    {
        Assert.Equal(1, await CountBlockersAfterChecksAsync(_reader.Sequence, _reader.Sequence));
        Assert.Empty(_log.Requests);
    }

    [Theory]
    [InlineData(null)]
    [InlineData(0)]
    public async Task A_check_that_failed_or_did_not_reach_the_writer_does_not_hide_a_release(int? checkedUpTo)
    {
        await _writer.DisposeAsync();

        Assert.Equal(0, await CountBlockersAfterChecksAsync(_reader.Sequence, checkedUpTo));
    }

    // Without a synchronization context, continuations run inline and in order. Each check thus starts before the reader sees the last one end.
    private Task<int> CountBlockersAfterChecksAsync(params int?[] results) => Task.Run(async () =>
    {
        TaskCompletionSource<int?>[] checks = [.. results.Select(static _ => new TaskCompletionSource<int?>(TaskCreationOptions.None))];
        Task checking = ShareInTurnAsync(checks);

        // A task resumes only its first awaiter inline. With a cancelable token, the reader awaits a task of its own.
        using var request = new CancellationTokenSource();
        Task<QueueView> position = _observer.ReadPositionAsync(_reader, _observer.NewReader(), request.Token);
        foreach ((TaskCompletionSource<int?> check, int? result) in checks.Zip(results))
            check.SetResult(result);
        await checking;
        ContenderPlace place = (await position.WaitAsync(Hang.Limit)).Place;
        Assert.True(place.IsPresent);
        return place.Ahead;
    });

    private async Task ShareInTurnAsync(TaskCompletionSource<int?>[] checks)
    {
        foreach (TaskCompletionSource<int?> check in checks)
            await _reader.Waiter!.Queue.ShareCheck(check.Task);
    }

    private async Task<Contender> JoinAsync()
    {
        ContenderKind kind = Rules.Kinds[0];
        Znode znode = await _log.Client.CreateAsync(new ZnodePath(Path) / kind.BaseName, default, new() { Kind = CreateKind.EphemeralSequential });
        Assert.True(ContenderName.TryGetSequence(znode.Path.Name, kind.BaseName, out int sequence));
        var contender = new Contender(znode.Path, sequence, znode.Stat.Czxid, znode.Stat.EphemeralOwner, default) { Waiter = _queues.Enter(Path, kind) };
        contender.Waiter.Join(contender);
        return contender;
    }
}
