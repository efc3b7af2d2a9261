using System.Diagnostics;
using Coordination.Bench.Reporting;

namespace Coordination.Bench.Load;

/// <summary>Loads a system in steps until its rate stops rising.</summary>
internal static class WarmUp
{
    /// <summary>A step is a rise if its rate exceeds this multiple of the latest rise's rate, so small gains add up.</summary>
    private const double Rise = 1.03;

    /// <summary>The warm-up ends after this many consecutive steps without a rise.</summary>
    private const int FlatSteps = 2;

    /// <param name="least">How long the warm-up takes if the rate never rises.</param>
    /// <param name="load">Loads the system for the given time, and returns its rate.</param>
    /// <returns>How long the warm-up took.</returns>
    public static async Task<TimeSpan> RunAsync(string name, TimeSpan least, Func<TimeSpan, Task<double>> load)
    {
        var clock = Stopwatch.StartNew();
        (double reached, int flat) = (0, 0);
        while (flat < FlatSteps)
        {
            double rate = await load(least / (FlatSteps + 1));
            Console.WriteLine($"{name}: {Table.Number(rate)}/s after {clock.Elapsed.TotalSeconds:0} s of warm-up");
            (reached, flat) = rate > reached * Rise ? (rate, 0) : (reached, flat + 1);
        }

        return clock.Elapsed;
    }
}
