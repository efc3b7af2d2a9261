using System.Runtime.CompilerServices;
using Coordination.Server.Runtime;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests.Hosting;

/// <summary>What a crowd of connections has left is collected once they are gone, and only then.</summary>
/// <remarks>A collection that another test causes would hide a broken trimmer, so these tests run alone.</remarks>
[Collection(nameof(Alone))]
public sealed class MemoryTrimmerTests
{
    [Fact]
    public async Task Whatever_a_crowd_left_is_collected_after_it_has_gone()
    {
        FakeTimeProvider time = new();
        long ended = 0;
        WeakReference left = Old();
        MemoryTrimmer memory = new(() => Volatile.Read(ref ended), time);
        using CancellationTokenSource ending = new();
        Task run = memory.RunAsync(ending.Token);

        Volatile.Write(ref ended, MemoryTrimmer.Crowd);
        await Eventually.HoldsAsync(
            () =>
            {
                time.Advance(TimeSpan.FromSeconds(5));
                return !left.IsAlive;
            },
            Hang.Limit, () => "still there", TestContext.Current.CancellationToken);
        await ending.CancelAsync();
        await run;
    }

    [Fact]
    public void A_few_connections_are_not_worth_a_collection()
    {
        long ended = 0;
        MemoryTrimmer memory = new(() => ended, TimeProvider.System);
        ended = MemoryTrimmer.Crowd - 1;
        Assert.False(memory.Look());
    }

    [Fact]
    public void A_crowd_that_ended_after_somebody_elses_collection_is_not_forgotten()
    {
        long ended = 0;
        MemoryTrimmer memory = new(() => ended, TimeProvider.System);
        bool isDue = false;

        // Another test may have everything collected between the two looks; then nothing is left of this crowd, and the next one counts.
        for (int crowd = 0; crowd < 100 && !isDue; crowd++)
        {
            GC.Collect();
            ended += MemoryTrimmer.Crowd;
            memory.Look();
            isDue = memory.Look();
        }

        Assert.True(isDue);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference Old()
    {
        object left = new();
        GC.Collect();
        GC.Collect();
        return new WeakReference(left);
    }
}
