using Coordination.Fuzz.Tests.Wire;
using Coordination.Protocol;

namespace Coordination.Fuzz.Tests.Decoding;

/// <summary>
/// The rules for decoding arbitrary bytes. The codec rejects exactly the malformed input, throws only the protocol's exception, re-encodes
/// canonical input unchanged, and allocates memory only in proportion to the input.
/// </summary>
internal sealed class DecoderRules : IDisposable
{
    /// <summary>The bytes that decoding may allocate regardless of input size, for the record or for an exception.</summary>
    private const int FixedAllowance = 4096;

    /// <summary>The bytes that decoding may allocate per input byte: a buffer needs one, and a UTF-16 string needs two.</summary>
    private const int AllowancePerByte = 2;

    /// <summary>
    /// The allocation limit per input byte for records with lists. The worst case is a multi operation with a one-letter path: its 18 bytes
    /// become a 48-byte entry in a growing list and a 32-byte string.
    /// </summary>
    private const int AllowancePerByteOfLists = 16;

    /// <summary>
    /// The allocation limit per input byte for multi results. Every 9 input bytes can become a list entry with space for a stat.
    /// </summary>
    private const int AllowancePerByteOfResults = 64;

    private readonly FrameParser _parser = new(Codecs.MaxLength);
    private readonly FrameBuffer _output = new(4096);
    private readonly FrameBuffer _again = new(4096);

    public long Accepted { get; private set; }

    public long Canonical { get; private set; }

    /// <summary>Throws <see cref="FuzzFailure"/> if decoding the bytes violates a rule.</summary>
    public void Check(Seed seed, RoundTrip roundTrip, byte[] bytes, int length)
    {
        Verdict verdict = _parser.Parse(bytes, 0, length, seed.Fields);
        bool accepted = Decode(roundTrip, bytes.AsSpan(0, length), out long allocated);

        // Measures again, to exclude the runtime's one-time allocations.
        for (int i = 0; i < 3 && allocated > Allowance(seed, length); i++)
            Decode(roundTrip, bytes.AsSpan(0, length), out allocated);
        if (allocated > Allowance(seed, length))
            throw new FuzzFailure("allocation is proportional to the input size", $"{allocated} bytes for a frame of {length}");
        if (accepted != (verdict != Verdict.Malformed))
            throw new FuzzFailure("only valid records are accepted", $"{(accepted ? "accepted" : "rejected")}, but {verdict}");
        if (accepted)
            CheckWritten(seed, roundTrip, bytes.AsSpan(0, length), verdict);
    }

    private bool Decode(RoundTrip roundTrip, ReadOnlySpan<byte> bytes, out long allocated)
    {
        _output.Clear();
        long before = GC.GetAllocatedBytesForCurrentThread();
        try
        {
            roundTrip(bytes, _output);
            return true;
        }
        catch (JuteFormatException)
        {
            return false;
        }
        catch (Exception e)
        {
            throw new FuzzFailure("only the protocol's exception is thrown", $"{e.GetType().Name}: {e.Message}");
        }
        finally
        {
            allocated = GC.GetAllocatedBytesForCurrentThread() - before;
        }
    }

    public void Dispose()
    {
        _output.Dispose();
        _again.Dispose();
    }

    private void CheckWritten(Seed seed, RoundTrip roundTrip, ReadOnlySpan<byte> bytes, Verdict verdict)
    {
        Accepted++;
        if (verdict == Verdict.Canonical)
        {
            Canonical++;
            if (!_output.WrittenSpan.SequenceEqual(bytes))
                throw new FuzzFailure("a canonical record round-trips unchanged", $"as {Convert.ToHexString(_output.WrittenSpan)}");
            return;
        }

        byte[] written = _output.WrittenSpan.ToArray();
        if (_parser.Parse(written, 0, written.Length, seed.Fields) != Verdict.Canonical)
            throw new FuzzFailure("the encoded output is canonical", Convert.ToHexString(written));

        _again.Clear();
        roundTrip(written, _again);
        if (!_again.WrittenSpan.SequenceEqual(written))
            throw new FuzzFailure("a canonical record round-trips unchanged", $"as {Convert.ToHexString(_again.WrittenSpan)}");
    }

    private static long Allowance(Seed seed, int length)
    {
        int perByte = AllowancePerByte;
        foreach (Field field in seed.Fields)
        {
            perByte = Math.Max(perByte, field switch
            {
                Field.MultiResults => AllowancePerByteOfResults,
                Field.Texts or Field.Acls or Field.Infos or Field.MultiOperations => AllowancePerByteOfLists,
                _ => AllowancePerByte,
            });
        }

        return FixedAllowance + ((long)perByte * length);
    }
}
