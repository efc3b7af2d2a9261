using System.Buffers.Binary;
using Coordination.Fuzz.Tests.Wire;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Fuzz.Tests.Decoding;

/// <summary>Fuzzes the decoders in both directions: requests as the server reads them, and replies as the client does.</summary>
public sealed class DecoderTests
{
    private static int Frames => TestScale.Of("COORDINATION_FUZZ_FRAMES", quick: 300_000, middle: 8_000_000, full: 100_000_000);

    [Fact]
    public async Task The_codec_rejects_exactly_the_malformed_frames_and_round_trips_the_rest()
    {
        int first = TestSeed.Value;
        int threads = Math.Clamp(Environment.ProcessorCount, 1, 4);
        DecoderStatistics[] statistics = await Task.WhenAll(Enumerable.Range(0, threads).Select(thread =>
            Task.Factory.StartNew(
                () => new DecoderFuzzer(first + thread, Codecs.Of).Run(Frames / threads, TestScale.Budget(seconds: 4)),
                TestContext.Current.CancellationToken,
                TaskCreationOptions.LongRunning,
                TaskScheduler.Default)));

        double perSecond = statistics.Average(static one => one.Frames / one.Time.TotalSeconds);
        TestContext.Current.SendDiagnosticMessage(
            "fuzz, codec: seeds {0}..{1}, {2:n0} frames, {3:p0} records, {4:p0} canonical, {5:n0} MB, {6:n0} frames/s per thread",
            first, first + threads - 1, statistics.Sum(static one => one.Frames),
            (double)statistics.Sum(static one => one.Accepted) / statistics.Sum(static one => one.Frames),
            (double)statistics.Sum(static one => one.Canonical) / statistics.Sum(static one => one.Frames),
            statistics.Sum(static one => one.Bytes) / 1_000_000, perSecond);

        // About half of the frames must be valid. If all or none were valid, the fuzzer would cover little of the decoder.
        Assert.InRange((double)statistics.Sum(static one => one.Accepted) / statistics.Sum(static one => one.Frames), 0.2, 0.8);
    }

    /// <summary>Defects that the fuzzer must detect. Each one wraps the real codec.</summary>
    public static TheoryData<string> Defects =>
    [
        "allocates the claimed length",
        "reads one byte too far",
        "throws the wrong exception",
        "truncates the output",
        "accepts a negative length",
    ];

    [Theory]
    [MemberData(nameof(Defects))]
    public void The_fuzzer_detects_a_planted_codec_defect(string defect)
    {
        var fuzzer = new DecoderFuzzer(seed: 1, seed => Plant(defect, Codecs.Of(seed)));
        FuzzFailure failure = Assert.Throws<FuzzFailure>(() => fuzzer.Run(50_000, TimeSpan.MaxValue));
        TestContext.Current.SendDiagnosticMessage("fuzz, planted: {0}: {1}", defect, failure.Message);
    }

    private static RoundTrip Plant(string defect, RoundTrip real) => (bytes, output) =>
    {
        int first = bytes.Length >= sizeof(int) ? BinaryPrimitives.ReadInt32BigEndian(bytes) : 0;
        switch (defect)
        {
            case "allocates the claimed length" when first is > 0 and < 1 << 24:
                GC.KeepAlive(new byte[first]);
                real(bytes, output);
                break;
            case "reads one byte too far" when first == bytes.Length - sizeof(int) + 1:
                _ = bytes[(sizeof(int) + first)..].Length;
                real(bytes, output);
                break;
            case "throws the wrong exception" when first < -1:
                throw new OverflowException("negative");
            case "truncates the output" when first > 1 && bytes.Length > 40:
                real(bytes, output);
                output.Truncate(output.Length - 1);
                break;
            case "accepts a negative length" when first < -1:
                try
                {
                    real(bytes, output);
                }
                catch (JuteFormatException)
                {
                    // This is the defect: malformed input is accepted.
                }

                break;
            default:
                real(bytes, output);
                break;
        }
    };
}
