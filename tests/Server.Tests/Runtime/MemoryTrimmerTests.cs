using System.Runtime.CompilerServices;
using Coordination.Server.Runtime;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests.Runtime;

/// <summary>These tests run alone, because a garbage collection caused by another test would hide a broken trimmer.</summary>
[Collection(nameof(NonParallel))]
public sealed class MemoryTrimmerTests
{
    [Fact]
    public async Task Garbage_collection_runs_after_many_connections_close()
    {
        FakeTimeProvider time = new();
        long ended = 0;
        WeakReference left = Old();
        MemoryTrimmer memory = new(() => Volatile.Read(ref ended), time);
        using CancellationTokenSource ending = new();
        Task run = memory.RunAsync(ending.Token);

        Volatile.Write(ref ended, MemoryTrimmer.MinClosedConnections);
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
    public void Closing_only_a_few_connections_triggers_no_garbage_collection()
    {
        long ended = 0;
        MemoryTrimmer memory = new(() => ended, TimeProvider.System);
        ended = MemoryTrimmer.MinClosedConnections - 1;
        Assert.False(memory.CollectIfDue());
    }

    [Fact]
    public void Closing_connections_triggers_a_garbage_collection_even_after_an_unrelated_one()
    {
        long ended = 0;
        MemoryTrimmer memory = new(() => ended, TimeProvider.System);
        bool isDue = false;

        // A full collection by other code between the two checks resets the count of closed connections, so retry if that happens.
        for (int batch = 0; batch < 100 && !isDue; batch++)
        {
            GC.Collect();
            ended += MemoryTrimmer.MinClosedConnections;
            memory.CollectIfDue();
            isDue = memory.CollectIfDue();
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
