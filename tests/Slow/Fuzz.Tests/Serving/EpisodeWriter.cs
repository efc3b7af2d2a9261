using System.Buffers.Binary;
using Coordination.Fuzz.Tests.Wire;
using Coordination.Protocol;

namespace Coordination.Fuzz.Tests.Serving;

/// <summary>
/// Generates the next action of a fuzzing run (an episode). Most actions are mutated frames, sent in any connection state.
/// </summary>
internal sealed class EpisodeWriter(Random random)
{
    private static readonly OpCode[] Codes = Enum.GetValues<OpCode>();

    private readonly Mutator _mutator = new(Corpus.Golden, random);
    private readonly Queue<FuzzAction> _next = new();
    private int _xid = 1000;

    public FuzzAction Next(FuzzFixture fixture)
    {
        if (_next.TryDequeue(out FuzzAction? planned))
            return planned;

        int slot = random.Next(1, FuzzFixture.Slots);
        switch (random.Next(1000))
        {
            case < 870 when fixture.IsOpen(slot):
                return new FuzzAction(FuzzActionKind.Send, slot, Request());
            case < 885:
                return new FuzzAction(FuzzActionKind.Disconnect, slot);
            case < 925:
                return new FuzzAction(FuzzActionKind.Persist);
            case < 945:
                return new FuzzAction(FuzzActionKind.HoldLog, Number: random.Next(2));
            case < 955:
                return new FuzzAction(FuzzActionKind.Advance, Number: random.Next(2500));
            case < 960:
                _next.Enqueue(new FuzzAction(FuzzActionKind.Send, slot, Request()));
                _next.Enqueue(new FuzzAction(FuzzActionKind.Reserve));
                return new FuzzAction(FuzzActionKind.Reserve, Number: 1);
            default:
                // One connection in twenty sends a request before its handshake.
                if (random.Next(20) == 0)
                    _next.Enqueue(new FuzzAction(FuzzActionKind.Send, slot, Request()));
                _next.Enqueue(new FuzzAction(FuzzActionKind.Send, slot, Handshake(fixture)));
                return new FuzzAction(FuzzActionKind.Accept, slot);
        }
    }

    private byte[] Request()
    {
        Corpus corpus = Corpus.Golden;

        // One frame in a hundred is a second handshake or another record that is not a request.
        Seed seed = random.Next(100) == 0 ? corpus.All[random.Next(corpus.All.Length)] : corpus.Requests[random.Next(corpus.Requests.Length)];
        _mutator.Make(seed, random.Next(6) == 0 ? 0 : random.Next(1, 4), commonPaths: true);
        if (random.Next(200) == 0)
            return WithoutHeader();

        byte[] frame = new byte[RequestHeader.Size + _mutator.Length];
        int code = Code(seed);

        // The server answers auth and SASL requests out of order, so they need unique xids to be matched with their replies.
        BinaryPrimitives.WriteInt32BigEndian(frame, code is (int)OpCode.Auth or (int)OpCode.Sasl ? ++_xid : Xid());
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(sizeof(int)), code);
        _mutator.Bytes.AsSpan(0, _mutator.Length).CopyTo(frame.AsSpan(RequestHeader.Size));
        return frame;
    }

    private byte[] WithoutHeader()
    {
        byte[] frame = _mutator.Bytes.AsSpan(0, _mutator.Length).ToArray();
        if (frame is [0xff, 0xff, 0xff, 0xff, ..])
            frame[0] = 0;
        return frame;
    }

    /// <summary>Returns any xid except -1, whose reply would look like a notification.</summary>
    private int Xid() => random.Next(50) switch
    {
        0 => 0,
        1 => -2,
        2 => -4,
        3 => random.Next(2) == 0 ? int.MinValue : int.MaxValue,
        _ => ++_xid,
    };

    private int Code(Seed seed) => random.Next(50) switch
    {
        0 => (int)Codes[random.Next(Codes.Length)],
        1 => random.Next(-20, 130),
        _ => (int)(seed.Type ?? OpCode.Ping),
    };

    private byte[] Handshake(FuzzFixture fixture)
    {
        switch (random.Next(10))
        {
            case 0:
                _mutator.Make(Corpus.Golden.Handshakes[random.Next(Corpus.Golden.Handshakes.Length)], random.Next(1, 3), commonPaths: false);
                return _mutator.Bytes.AsSpan(0, _mutator.Length).ToArray();
            case < 4 when fixture.Sessions.Count > 0:
                (long id, byte[] password) = fixture.Sessions[random.Next(fixture.Sessions.Count)];
                byte[] shown = random.Next(4) == 0 ? [.. password.Reverse()] : password;
                return FuzzFrames.Record(new ConnectRequest(0, 0, random.Next(2000, 30_000), id, shown, false));
            default:
                return FuzzFrames.Record(new ConnectRequest(0, 0, random.Next(2000, 30_000), 0, new byte[16], random.Next(2) == 0 ? null : false));
        }
    }
}
