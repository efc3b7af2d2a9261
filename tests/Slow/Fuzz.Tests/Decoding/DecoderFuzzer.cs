using System.Diagnostics;
using Coordination.Fuzz.Tests.Wire;

namespace Coordination.Fuzz.Tests.Decoding;

/// <summary>
/// Statistics of a fuzzer run. <paramref name="Accepted"/> counts valid frames, and <paramref name="Canonical"/> counts the frames that
/// must re-encode to exactly the same bytes.
/// </summary>
internal sealed record DecoderStatistics(long Frames, long Accepted, long Canonical, long Bytes, TimeSpan Time);

/// <summary>Feeds mutated records to the codecs on one thread. The same seed produces the same frames.</summary>
internal sealed class DecoderFuzzer(int seed, Func<Seed, RoundTrip> codecOf)
{
    private static readonly TimeSpan ShrinkTime = TimeSpan.FromSeconds(10);

    private readonly Corpus _corpus = Corpus.Golden;

    /// <summary>Runs the given number of frames, or as many as fit into the time budget.</summary>
    /// <exception cref="FuzzFailure">A rule was violated. The message contains the shrunk frame.</exception>
    public DecoderStatistics Run(long frames, TimeSpan budget)
    {
        using var rules = new DecoderRules();
        var random = new Random(seed);
        var mutator = new Mutator(_corpus, random);
        RoundTrip[] codecs = Array.ConvertAll(_corpus.All, codec => codecOf(codec));
        long started = Stopwatch.GetTimestamp();
        long bytes = 0;
        long i = 0;
        for (; i < frames && Stopwatch.GetElapsedTime(started) < budget; i++)
        {
            int chosen = random.Next(_corpus.All.Length);
            Seed start = _corpus.All[chosen];
            mutator.Make(start, random.Next(1, 5), commonPaths: false);
            bytes += mutator.Length;
            try
            {
                rules.Check(start, codecs[chosen], mutator.Bytes, mutator.Length);
            }
            catch (FuzzFailure failure)
            {
                byte[] small = Shrink(failure, start, codecs[chosen], mutator.Bytes.AsSpan(0, mutator.Length).ToArray());
                string file = Findings.Save($"decoder-{seed}-{i}", small);
                throw new FuzzFailure(
                    failure.Rule, $"{failure.Message}; seed {seed}, frame {i} ({start.Name}), shrunk to: {Convert.ToHexString(small.AsSpan(0, Math.Min(small.Length, 200)))} ({small.Length} bytes, in {file})");
            }
        }

        return new DecoderStatistics(i, rules.Accepted, rules.Canonical, bytes, Stopwatch.GetElapsedTime(started));
    }

    /// <summary>Removes every range of bytes that is not needed to reproduce the failure.</summary>
    private static byte[] Shrink(FuzzFailure failure, Seed seed, RoundTrip codec, byte[] bytes)
    {
        using var rules = new DecoderRules();
        long started = Stopwatch.GetTimestamp();
        for (int size = bytes.Length / 2; size > 0; size /= 2)
        {
            for (int at = 0; at + size <= bytes.Length && Stopwatch.GetElapsedTime(started) < ShrinkTime;)
            {
                byte[] shorter = [.. bytes[..at], .. bytes[(at + size)..]];
                if (StillFails(shorter))
                    bytes = shorter;
                else
                    at += size;
            }
        }

        return bytes;

        bool StillFails(byte[] candidate)
        {
            try
            {
                rules.Check(seed, codec, candidate, candidate.Length);
                return false;
            }
            catch (FuzzFailure again)
            {
                return again.Rule == failure.Rule;
            }
        }
    }
}
