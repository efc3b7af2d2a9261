using Coordination.Protocol;

namespace Coordination.Server.Tests.Replication;

/// <summary>Sends and reads the <see cref="QueueEntry"/> extension.</summary>
internal static class QueueEntries
{
    /// <summary>A request that names every parent, of which all but the top-level one are temporary.</summary>
    public static EntryRequest Request(string parent, bool lists = true, IReadOnlyList<Acl>? acl = null) =>
        new(new(parent + "/q", [], acl ?? Acl.Open, CreateMode.EphemeralSequential), new(parent.Count('/'), parent.Count('/') - 1, lists));

    public static EntryResponse Enter(this TestClient client, string parent, bool lists = true) =>
        client.Call(OpCode.Create2, Request(parent, lists)).Read<EntryResponse>();

    public static void EnterAndLeave(this TestClient client, string parent) => Assert.Equal(ErrorCode.Ok, client.Delete(client.Enter(parent).Path).Error);

    /// <summary>Opens a session with the opt-in, and returns whether the server offers the extension.</summary>
    public static bool OptIn(this TestClient client)
    {
        using FrameBuffer frame = new();
        var writer = new JuteWriter(frame);
        new ConnectRequest(0, 0, 60_000, 0, new byte[16], false).Write(ref writer);
        writer.WriteInt32(StopNotice.OptIn);
        writer.WriteInt32(QueueEntry.OptIn);
        writer.Flush();
        client.SendFrame(frame.WrittenSpan);
        var reader = new JuteReader(client.NextFrame());
        client.Handshake = ConnectResponse.Read(ref reader);
        return reader.ReadBoolean();
    }
}

internal readonly record struct EntryRequest(CreateRequest Create, QueueEntry Entry) : IJuteRecord<EntryRequest>
{
    public static EntryRequest Read(ref JuteReader reader) => new(CreateRequest.Read(ref reader), QueueEntry.Read(ref reader));

    public void Write(ref JuteWriter writer)
    {
        Create.Write(ref writer);
        Entry.Write(ref writer);
    }
}

internal readonly record struct EntryResponse(string Path, ZnodeStat Stat, int CreatedParents, GetChildren2Response? Queue) : IJuteRecord<EntryResponse>
{
    public static EntryResponse Read(ref JuteReader reader) => new(
        reader.ReadStringNotNull(), ZnodeStat.Read(ref reader), reader.ReadInt32(), reader.Remaining > 0 ? GetChildren2Response.Read(ref reader) : null);

    public void Write(ref JuteWriter writer) => throw new NotSupportedException();
}
