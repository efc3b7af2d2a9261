using System.Collections.Concurrent;
using System.Net;
using Coordination.Protocol;
using Coordination.Server.Network.Ensemble;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests.Network.Ensemble;

public sealed class RunningVotersTests
{
    [Fact]
    public async Task A_lookup_that_hangs_ends_the_check_after_three_seconds()
    {
        FakeTimeProvider time = new();
        using BlockingCollection<IPAddress> answers = [];
        PeerResolver resolver = new(_ => [answers.Take()]);
        Task<long[]> check = RunningVoters.FindAsync([QuorumMember.Parse(2, "zk2:1:2")], resolver, time, CurrentTest.Cancellation);
        Assert.False(check.IsCompleted);

        time.Advance(TimeSpan.FromSeconds(3));

        Assert.Empty(await check.WaitAsync(Hang.Limit, CurrentTest.Cancellation));
        answers.CompleteAdding();
    }
}
