using System.Text;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>A waiter that times out logs the holder that was there throughout, and nothing else causes a read.</summary>
public sealed class HolderReportTests : IAsyncLifetime
{
    private const string Path = "/locks/shows/7";
    private const string Trace = "0af7651916cd43dd8448eb211c80319c";

    private static readonly TimeSpan Wait = TimeSpan.FromSeconds(5);

    private readonly ObservedTimeProvider _clock = new();
    private readonly FakeLogger _logger = new();
    private RequestLog _log = null!;
    private DistributedLockProvider _locks = null!;

    private FakeLogRecord[] Reports => [.. _logger.Collector.GetSnapshot().Where(static record => record.Id == 3014)];

    public async ValueTask InitializeAsync()
    {
        _log = await RequestLog.StartAsync();
        _locks = new(new(_log.Client, _logger, RecipeMetrics.Shared, _clock), new());
    }

    public ValueTask DisposeAsync() => _log.DisposeAsync();

    [Fact]
    public async Task Each_holder_is_read_and_logged_once()
    {
        Znode holder = await QueueAsync(Path, $"web-1/412 application=Shop 00-{Trace}-b7ad6b7169203331-01 _c_request=POST%20%2Fshows%2F%7Bid%7D");
        _clock.Advance(TimeSpan.FromMinutes(6));

        await TimeOutAsync(Path);
        await UntilReportsAsync(1);
        _clock.Advance(TimeSpan.FromMinutes(1));
        await TimeOutAsync(Path);

        Assert.Equal(1, await CountReadsAsync());
        Assert.Equal(LogLevel.Information, Reports[0].Level);
        Assert.Equal(
            "A wait of 00:00:05 for /locks/shows/7 timed out, and web-1/412 held it throughout. Application: Shop. Work: POST /shows/{id}. "
            + FormattableString.Invariant($"Time since it queued: 00:06:05. Trace: {Trace}. Fencing token: {holder.Stat.Czxid}."),
            Reports[0].Message);

        await _log.Other.DeleteAsync(holder.Path);
        await QueueAsync(Path, "192.0.2.1\n\u001b[31m\u202e");
        await TimeOutAsync(Path);
        await UntilReportsAsync(2);
        Assert.Contains(@"and 192.0.2.1\u000a\u001b[31m\u202e held it throughout. Application: unknown.", Reports[1].Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_holder_of_the_same_client_is_logged()
    {
        await using IDistributedLockHandle held = await _locks.CreateLockAt(Path).AcquireAsync();

        await TimeOutAsync(Path);

        await UntilReportsAsync(1);
        Assert.Contains(RecipeContext.DefaultIdentity, Reports[0].Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_holder_that_took_over_during_the_wait_is_logged_only_by_the_next_waiter()
    {
        Znode first = await QueueAsync(Path, "first");
        await QueueAsync(Path, "second");

        await TimeOutAsync(Path, meanwhile: () => _log.Other.DeleteAsync(first.Path).AsTask());
        Assert.Equal(0, await CountReadsAsync());
        await TimeOutAsync(Path);

        await UntilReportsAsync(1);
        Assert.Contains("second held it", Reports[0].Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_success_a_zero_timeout_and_a_disabled_log_level_cause_no_read()
    {
        await (await _locks.CreateLockAt("/locks/free").AcquireAsync(Wait)).DisposeAsync();
        await QueueAsync(Path, "holder");
        Assert.Null(await _locks.CreateLockAt(Path).TryAcquireAsync());
        _logger.ControlLevel(LogLevel.Information, enabled: false);
        await TimeOutAsync(Path);

        Assert.Equal(0, await CountReadsAsync());
    }

    [Fact]
    public async Task A_client_limits_its_reads_and_catches_up_in_the_next_minute()
    {
        string[] paths = [.. Enumerable.Range(0, HolderReadLimit.ReadsPerMinute + 1).Select(static i => FormattableString.Invariant($"/locks/{i}"))];
        foreach (string path in paths)
        {
            await QueueAsync(path, "holder");
            await TimeOutAsync(path);
        }

        await UntilReportsAsync(HolderReadLimit.ReadsPerMinute);
        Assert.Equal(HolderReadLimit.ReadsPerMinute, await CountReadsAsync());

        _clock.Advance(TimeSpan.FromMinutes(1));
        await TimeOutAsync(paths[^1]);
        await UntilReportsAsync(paths.Length);
    }

    private ValueTask<Znode> QueueAsync(string path, string data) => _log.Other.CreateAsync(
        $"{path}/_c_{Guid.NewGuid()}-lock-", Encoding.UTF8.GetBytes(data), new() { Kind = CreateKind.EphemeralSequential, CreateParents = true });

    private Task UntilReportsAsync(int count) => RecipeFixture.UntilAsync(() => Reports.Length == count, $"the log has {count} reports");

    private async Task TimeOutAsync(string path, Func<Task>? meanwhile = null)
    {
        var queued = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task waiting = _locks.CreateLockAt(path).AcquireAsync(new Progress<int>(_ => queued.TrySetResult()), Wait, default).AsTask();
        await queued.Task.WaitAsync(Hang.Limit);
        await (meanwhile?.Invoke() ?? Task.CompletedTask);
        _clock.Advance(Wait);
        LockTimeoutException timeout = await Assert.ThrowsAsync<LockTimeoutException>(() => waiting.WaitAsync(Hang.Limit));
        Assert.Contains("'A lock is stuck' in docs/recipes/locks.md", timeout.Message, StringComparison.Ordinal);
    }

    /// <summary>Counts the reads of data that set no watch, after a round trip behind every earlier request.</summary>
    private async Task<int> CountReadsAsync()
    {
        await _log.Client.ExistsAsync("/");
        return _log.DataReads.Count;
    }
}
