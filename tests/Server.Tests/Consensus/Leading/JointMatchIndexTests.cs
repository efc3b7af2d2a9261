using Coordination.Server.Consensus;
using Coordination.Server.Consensus.Leading;
using Coordination.Server.Tests.Consensus.Cluster;

namespace Coordination.Server.Tests.Consensus.Leading;

public sealed class JointMatchIndexTests
{
    [Fact]
    public void Tracking_acknowledgements_allocates_no_memory_for_servers_that_have_acknowledged_nothing()
    {
        var matches = new JointMatchIndex(new Membership(new SimulatedEnsemble(3, 0).Configuration));
        matches.Set(1, 7);
        matches.Set(2, 7);
        matches.Set(99, long.MinValue);
        long before = GC.GetAllocatedBytesForCurrentThread();
        for (long outsider = 100; outsider < 10_100; outsider++)
            matches.Set(outsider, long.MinValue);

        // One entry per server would take about 500,000 bytes.
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 10_000);
        Assert.Equal(7, matches.Reached);

        // Once server 2's acknowledgements are cleared, a reconfiguration must not bring them back.
        matches.Set(2, long.MinValue);
        matches.Reconfigure(new Membership(new SimulatedEnsemble(3, 0).Configuration));
        Assert.Equal(long.MinValue, matches.Reached);
    }
}
