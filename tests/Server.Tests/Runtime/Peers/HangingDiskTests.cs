using Coordination.Protocol;
using Coordination.Server.Tests.Hosting;
using Coordination.Server.Threading;
using Coordination.Testing;

namespace Coordination.Server.Tests.Runtime.Peers;

/// <summary>
/// By default a member fsyncs on its loop thread, so a hanging fsync at first blocks the thread that reads all of its sockets.
/// </summary>
public sealed class HangingDiskTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Member_with_a_hanging_disk_still_serves_reads_and_writes(bool isLeaders)
    {
        using ManualResetEventSlim hangs = new();
        using ManualResetEventSlim responses = new();
        await using TestEnsemble ensemble = new(3) { Sync = SyncStrategy.InPlace };
        await ensemble.StartAsync();
        TestMember leader = await ensemble.WaitUntilServingAsync();
        TestMember follower = ensemble.Members.Find(member => member != leader)!;
        (TestMember slow, TestMember quick) = isLeaders ? (leader, follower) : (follower, leader);
        using RawClient atSlow = await slow.ConnectAsync();
        using RawClient atQuick = await quick.ConnectAsync();
        await atSlow.CreateAsync("/before", [1]);
        await ensemble.WaitForAgreementAsync();
        try
        {
            slow.Store.Flushing = () =>
            {
                hangs.Set();
                responses.Wait(Hang.Limit);
            };
            Assert.Equal(ErrorCode.Ok, (await atQuick.CreateAsync("/meanwhile", [2])).Header.Error);
            Assert.True(hangs.Wait(Hang.Limit, TestContext.Current.CancellationToken));
            Assert.Equal([1], await atSlow.ReadAsync("/before"));
            Assert.Equal(ErrorCode.Ok, (await atSlow.CreateAsync("/own", [4])).Header.Error);
            Assert.Equal([2], await atSlow.ReadAsync("/meanwhile"));
            Assert.True(await slow.InspectAsync(static replica => replica.LastProcessed > replica.Ensemble!.History.Persisted));
        }
        finally
        {
            slow.Store.Flushing = null;
            responses.Set();
        }

        await ensemble.WaitForAgreementAsync();
        Assert.Equal([2], await atSlow.ReadAsync("/meanwhile"));
        Assert.Equal(ErrorCode.Ok, (await atSlow.CreateAsync("/after", [3])).Header.Error);
    }
}
