using System.Diagnostics;

namespace Coordination.Fuzz.Tests.Serving;

/// <summary>
/// Runs episodes on one thread. An episode is a sequence of random actions with its own seed, applied to an empty replica.
/// </summary>
internal sealed class ReplicaFuzzer(int firstSeed, Func<FuzzFixture> createFixture)
{
    private const int ActionsPerEpisode = 3000;
    private const int ActionsPerCheck = 500;

    private static readonly TimeSpan ShrinkTime = TimeSpan.FromSeconds(20);

    public long Frames { get; private set; }

    /// <summary>The number of packets that the servers under test received, according to their own counters.</summary>
    public long Received { get; private set; }

    /// <summary>The number of transactions that the frames caused.</summary>
    public long Transactions { get; private set; }

    /// <summary>Runs episodes until the given number of frames is sent or the time budget is spent.</summary>
    /// <exception cref="FuzzFailure">A rule was violated. The message names the seed and the shortest failing episode found.</exception>
    public void Run(long frames, TimeSpan budget)
    {
        long started = Stopwatch.GetTimestamp();
        for (int seed = firstSeed; Frames < frames && Stopwatch.GetElapsedTime(started) < budget; seed++)
            RunEpisode(seed);
    }

    private void RunEpisode(int seed)
    {
        var writer = new EpisodeWriter(new Random(seed));
        FuzzFixture fixture = createFixture();
        var done = new List<FuzzAction>(ActionsPerEpisode);
        try
        {
            while (done.Count < ActionsPerEpisode)
            {
                FuzzAction action = writer.Next(fixture);
                done.Add(action);
                if (action.Kind == FuzzActionKind.Send)
                    Frames++;
                fixture.Do(action);
                if (done.Count % ActionsPerCheck == 0)
                    fixture.Check();
            }
        }
        catch (FuzzFailure failure)
        {
            List<FuzzAction> shortest = Shrink(failure, done);
            string file = Findings.Save($"replica-{seed}", shortest.Select(static action => action.ToString()));
            throw new FuzzFailure(failure.Rule, $"{failure.Message}; episode {seed}, {shortest.Count} of {done.Count} actions, in {file}");
        }

        Received += fixture.Replica.Statistics.PacketsReceived;
        Transactions += fixture.Replica.LastProcessed.Value;
    }

    /// <summary>Removes every action that is not needed to reproduce the failure.</summary>
    private List<FuzzAction> Shrink(FuzzFailure failure, List<FuzzAction> actions)
    {
        long started = Stopwatch.GetTimestamp();
        for (int size = actions.Count / 2; size > 0; size /= 2)
        {
            for (int at = 0; at + size <= actions.Count && Stopwatch.GetElapsedTime(started) < ShrinkTime;)
            {
                List<FuzzAction> shorter = [.. actions.Take(at), .. actions.Skip(at + size)];
                if (FailsLike(failure, shorter))
                    actions = shorter;
                else
                    at += size;
            }
        }

        return actions;
    }

    private bool FailsLike(FuzzFailure failure, List<FuzzAction> actions)
    {
        FuzzFixture fixture = createFixture();
        try
        {
            actions.ForEach(fixture.Do);
            fixture.Check();
            return false;
        }
        catch (FuzzFailure again)
        {
            return again.Rule == failure.Rule;
        }
    }
}
