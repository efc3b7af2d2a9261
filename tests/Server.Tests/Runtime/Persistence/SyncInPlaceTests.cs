using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Diagnostics;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Storage;
using Coordination.Server.Threading;
using Coordination.Testing;
using Microsoft.Extensions.Logging.Abstractions;

namespace Coordination.Server.Tests.Hosting;

public sealed class SyncInPlaceTests
{
    /// <summary>Before the fsync, the outboxes still hold the entries, so a replacement thread would write them twice.</summary>
    [Fact]
    public void Blocked_thread_is_replaced_only_after_its_fsync_has_started()
    {
        using ManualResetEventSlim isLeftBehind = new();
        using ServerMetrics metrics = new(meters: null);
        ServerLog log = new(NullLogger.Instance, new MonotonicClock(TimeProvider.System));
        DiskReserveMonitor reserve = new(reserve: null!, static _ => { }, static _ => { }, log);
        using LogPipeline pipeline = new(new HangingLog(isLeftBehind), static _ => { }, new(log, metrics, TimeSpan.MaxValue, reserve), isLeftBehind.Set);
        LogBatch batch = new();
        using FrameBuffer bytes = batch.Bytes;
        batch.Add(Zxid.Create(1, 1), []);

        Assert.True(pipeline.TryTakeInPlace(batch));
        bool wasLeftEarly = isLeftBehind.Wait(5 * LogPipeline.LookInterval, TestContext.Current.CancellationToken);
        bool goesOn = pipeline.SyncInPlace();

        Assert.Equal((false, false), (wasLeftEarly, goesOn));
    }

    private sealed class HangingLog(ManualResetEventSlim until) : ILogStore
    {
        public bool IsSnapshotDue => false;

        public void AppendAndFlush(LogBatch batch) => until.Wait(Hang.Limit);

        public void Roll()
        {
        }
    }
}
