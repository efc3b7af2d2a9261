using System.Globalization;

namespace Coordination.Protocol.Tests;

/// <summary>Tests against frames recorded between existing ZooKeeper clients and Apache's server. See Golden/README.md.</summary>
public sealed class GoldenTests
{
    private static readonly string Folder = Path.Combine(AppContext.BaseDirectory, "Golden");

    public static TheoryData<string> Sessions =>
        [.. Directory.EnumerateFiles(Folder, "*.bin").Select(file => Path.GetFileNameWithoutExtension(file)).Order(StringComparer.Ordinal)];

    [Theory]
    [MemberData(nameof(Sessions))]
    public void Every_recorded_frame_decodes_into_its_record_and_encodes_to_the_same_bytes(string session)
    {
        byte[] bytes = File.ReadAllBytes(Path.Combine(Folder, session + ".bin"));
        int end = 0;
        foreach (Frame frame in Index(session))
        {
            Assert.Equal(end, frame.Offset);
            var reader = new JuteReader(bytes.AsSpan(frame.Offset), JuteReader.DefaultMaxBuffer);
            ReadOnlySpan<byte> body = reader.ReadBufferSpan(out _);
            Assert.Equal(frame.Length, body.Length);
            Assert.Equal($"{frame} {Convert.ToHexStringLower(body)}", $"{frame} {Convert.ToHexStringLower(RoundTrip(frame, body))}");
            end += sizeof(int) + body.Length;
        }

        Assert.Equal(bytes.Length, end);
    }

    [Fact]
    public void The_recordings_cover_every_operation_that_a_client_can_send()
    {
        OpCode[] internals = [OpCode.Notification, OpCode.Check, OpCode.DeleteContainer, OpCode.CreateSession, OpCode.Error];
        IEnumerable<OpCode> sent = Sessions.SelectMany(row => Index(row.Data)).Where(frame => frame.ToServer && frame.Type is not null)
            .Select(frame => frame.Type!.Value).Distinct();
        Assert.Equal(Enum.GetValues<OpCode>().Except(internals).Order(), sent.Order());
    }

    [Fact]
    public void The_recordings_cover_every_reply_that_has_a_body()
    {
        IEnumerable<OpCode> replied = Sessions.SelectMany(row => Index(row.Data))
            .Where(frame => !frame.ToServer && frame.Type is not null && frame.Error == 0 && frame.Length > ReplyHeader.Size)
            .Select(frame => frame.Type!.Value).Distinct();
        OpCode[] bodiless =
        [
            OpCode.Delete, OpCode.Ping, OpCode.Auth, OpCode.SetWatches, OpCode.SetWatches2, OpCode.CheckWatches, OpCode.RemoveWatches,
            OpCode.CloseSession, OpCode.Check, OpCode.DeleteContainer, OpCode.CreateSession, OpCode.Error,
        ];
        Assert.Equal(Enum.GetValues<OpCode>().Except(bodiless).Order(), replied.Order());
    }

    private static byte[] RoundTrip(Frame frame, ReadOnlySpan<byte> body)
    {
        if (frame.Type is not { } type)
            return frame.ToServer ? RoundTrip<ConnectRequest>(body) : RoundTrip<ConnectResponse>(body);
        if (frame.ToServer)
            return [.. RoundTrip<RequestHeader>(body[..RequestHeader.Size]), .. RoundTripRequest(type, body[RequestHeader.Size..])];

        ReplyHeader header = Codec.Decode<ReplyHeader>(body);
        Assert.Equal((frame.Xid, frame.Error), (header.Xid, (int)header.Error));
        ReadOnlySpan<byte> record = body[ReplyHeader.Size..];
        return [.. Codec.Encode(header), .. header.Error == ErrorCode.Ok ? RoundTripReply(type, record) : RoundTrip<EmptyRecord>(record)];
    }

    private static byte[] RoundTripRequest(OpCode type, ReadOnlySpan<byte> record) => type switch
    {
        OpCode.Create or OpCode.Create2 or OpCode.CreateContainer => RoundTrip<CreateRequest>(record),
        OpCode.CreateTtl => RoundTrip<CreateTtlRequest>(record),
        OpCode.Delete => RoundTrip<DeleteRequest>(record),
        OpCode.Exists => RoundTrip<ExistsRequest>(record),
        OpCode.GetData => RoundTrip<GetDataRequest>(record),
        OpCode.SetData => RoundTrip<SetDataRequest>(record),
        OpCode.GetAcl => RoundTrip<GetAclRequest>(record),
        OpCode.SetAcl => RoundTrip<SetAclRequest>(record),
        OpCode.GetChildren => RoundTrip<GetChildrenRequest>(record),
        OpCode.GetChildren2 => RoundTrip<GetChildren2Request>(record),
        OpCode.Sync => RoundTrip<SyncRequest>(record),
        OpCode.Multi or OpCode.MultiRead => RoundTrip<MultiRequest>(record),
        OpCode.Reconfig => RoundTrip<ReconfigRequest>(record),
        OpCode.CheckWatches => RoundTrip<CheckWatchesRequest>(record),
        OpCode.RemoveWatches => RoundTrip<RemoveWatchesRequest>(record),
        OpCode.Auth => RoundTrip<AuthPacket>(record),
        OpCode.Sasl => RoundTrip<SaslToken>(record),
        OpCode.SetWatches => RoundTrip<SetWatches>(record),
        OpCode.SetWatches2 => RoundTrip<SetWatches2>(record),
        OpCode.AddWatch => RoundTrip<AddWatchRequest>(record),
        OpCode.GetEphemerals => RoundTrip<GetEphemeralsRequest>(record),
        OpCode.GetAllChildrenNumber => RoundTrip<GetAllChildrenNumberRequest>(record),
        OpCode.Ping or OpCode.WhoAmI or OpCode.CloseSession => RoundTrip<EmptyRecord>(record),
        _ => throw new InvalidDataException($"{type} is not a request"),
    };

    private static byte[] RoundTripReply(OpCode type, ReadOnlySpan<byte> record) => type switch
    {
        OpCode.Notification => RoundTrip<WatcherEvent>(record),
        OpCode.Create => RoundTrip<CreateResponse>(record),
        OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl => RoundTrip<Create2Response>(record),
        OpCode.Exists => RoundTrip<ExistsResponse>(record),
        OpCode.GetData or OpCode.Reconfig => RoundTrip<GetDataResponse>(record),
        OpCode.SetData => RoundTrip<SetDataResponse>(record),
        OpCode.GetAcl => RoundTrip<GetAclResponse>(record),
        OpCode.SetAcl => RoundTrip<SetAclResponse>(record),
        OpCode.GetChildren => RoundTrip<GetChildrenResponse>(record),
        OpCode.GetChildren2 => RoundTrip<GetChildren2Response>(record),
        OpCode.Sync => RoundTrip<SyncResponse>(record),
        OpCode.Multi or OpCode.MultiRead => RoundTrip<MultiResponse>(record),
        OpCode.Sasl => RoundTrip<SaslToken>(record),
        OpCode.AddWatch => RoundTrip<ErrorResponse>(record),
        OpCode.GetEphemerals => RoundTrip<GetEphemeralsResponse>(record),
        OpCode.GetAllChildrenNumber => RoundTrip<GetAllChildrenNumberResponse>(record),
        OpCode.WhoAmI => RoundTrip<WhoAmIResponse>(record),
        OpCode.Delete or OpCode.Ping or OpCode.Auth or OpCode.SetWatches or OpCode.SetWatches2 or OpCode.CheckWatches
            or OpCode.RemoveWatches or OpCode.CloseSession => RoundTrip<EmptyRecord>(record),
        _ => throw new InvalidDataException($"{type} has no reply"),
    };

    private static byte[] RoundTrip<T>(ReadOnlySpan<byte> bytes)
        where T : IJuteRecord<T>
    {
        var reader = new JuteReader(bytes, JuteReader.DefaultMaxBuffer);
        T value = T.Read(ref reader);
        Assert.Equal(0, reader.Remaining);
        Assert.False(reader.SawOddBoolean);
        return Codec.Encode(value);
    }

    private static IEnumerable<Frame> Index(string session) =>
        from line in File.ReadLines(Path.Combine(Folder, session + ".txt"))
        where !line.StartsWith('#')
        let fields = line.Split(' ')
        let numbers = fields[3..].Select(field => int.Parse(field, CultureInfo.InvariantCulture)).ToArray()
        select new Frame(fields[0] == ">", Operation(fields[2]), numbers[0], numbers[1], numbers[2], numbers[3]);

    private static OpCode? Operation(string name) => name == "connect" ? null : Enum.Parse<OpCode>(name, ignoreCase: true);

    private sealed record Frame(bool ToServer, OpCode? Type, int Xid, int Error, int Offset, int Length);
}
