using Coordination.Protocol;
using Coordination.Server.Operations;

namespace Coordination.Server.Replication;

/// <summary>Serializes responses into a connection's output, counts them, and limits the watch events of one transaction.</summary>
internal sealed class ReplyWriter(ReplicaContext context, AppliedState applied, ConnectionTable connections)
{
    /// <summary>The position of the error code in a reply header.</summary>
    private const int ErrorOffset = sizeof(int) + sizeof(long);

    /// <summary>The size to which a connection's output buffer shrinks when too many watch events force the connection to close.</summary>
    private const int FloodedOutputBytes = 256;

    /// <summary>
    /// The unread output beyond which the response to a <see cref="QueueEntry"/> has no listing. A write's response cannot wait for the
    /// client to read, so this bounds the listings of the entries in flight.
    /// </summary>
    private const int MaxOutputWithListing = 1 << 20;

    private readonly ReplicaStatistics _statistics = context.Statistics;
    private readonly List<ClientLink> _flooded = [];
    private long _eventBudget = long.MaxValue;
    private bool _isLoneDelete;

    /// <summary>Holds a response while the events that must precede it are written.</summary>
    private FrameBuffer Scratch { get; } = new(256);

    public void SendConnectResponse(ClientLink link, in ConnectResponse response)
    {
        int mark = link.Output.BeginFrame();
        var writer = new JuteWriter(link.Output);
        response.Write(ref writer);
        if (link.IsOfferedEntries is { } isOffered)
            writer.WriteBoolean(isOffered);
        EndFrame(link.Output, ref writer, mark);
        FrameSent(link);
    }

    /// <summary>Runs a read against the committed state and sends its response.</summary>
    public void SendRead(ClientLink link, RequestHeader header, ReadOperation operation, ReadOnlySpan<byte> record, long receivedAt)
    {
        JuteReader reader = context.ReaderOf(record);
        FrameBuffer output = operation.SendsEvents ? Scratch : link.Output;
        int xid = header.Type == OpCode.Ping ? WellKnownXid.Ping : header.Xid;
        long zxid = applied.LastSeen.Value;
        int mark = output.BeginFrame();
        var writer = new JuteWriter(output);
        new ReplyHeader(xid, zxid, ErrorCode.Ok).Write(ref writer);
        ErrorCode error;
        try
        {
            error = operation.Execute(ref reader, applied.State, link, ref writer);
        }
        catch (JuteFormatException)
        {
            error = ErrorCode.MarshallingError;
        }

        writer.Flush();
        if (error != ErrorCode.Ok)
        {
            output.Truncate(mark + sizeof(int) + ReplyHeader.Size);
            output.PatchInt32(mark + sizeof(int) + ErrorOffset, (int)error);

            // A response that was rejected for its size has grown the buffer, and the limits count only the content.
            output.TrimExcess();
        }

        output.EndFrame(mark);
        int size = output.Length - mark - sizeof(int);
        if (operation.SendsEvents)
        {
            var copy = new JuteWriter(link.Output);
            copy.WriteRaw(output.WrittenSpan);
            copy.Flush();
            output.Clear();
        }

        _statistics.Namespaces?.AddRead(header.Type, record, size);
        Answered(link, header.Type, xid, zxid, receivedAt, size);
        if (context.IsSlow(receivedAt))
            context.ReportSlow(link, header.Type, SlowRequest.PathOfRead(header.Type, context.ReaderOf(record)), receivedAt);

        if (error == ErrorCode.BadArguments && operation is SetWatchesOperation && !link.RecoversWatches)
            connections.CloseWithoutWatches(link);
    }

    public void SendWrite(ClientLink link, in Proposal proposal, in OperationResult result, ErrorCode error)
    {
        long zxid = proposal.Transaction.Header.Zxid.Value;
        int mark = link.Output.BeginFrame();
        var writer = new JuteWriter(link.Output);
        new ReplyHeader(proposal.Xid, zxid, error).Write(ref writer);
        if (error == ErrorCode.Ok)
            proposal.Operation.WriteReply(result, applied.State, ref writer);
        TransactionRecord record = proposal.Transaction.Record;
        if (error == ErrorCode.Ok && proposal.Operation is QueueEntryOperation entry)
        {
            record = QueueEntryOperation.ChildOf(record);
            if (entry.Lists)
                AppendQueue(link, ((CreateTransaction)record).Path, ref writer);
        }

        int size = EndFrame(link.Output, ref writer, mark);
        Answered(link, proposal.Operation.Code, proposal.Xid, zxid, proposal.ReceivedAt, size, isUpdate: true);
        if (context.IsSlow(proposal.ReceivedAt))
            context.ReportSlow(link, proposal.Operation.Code, SlowRequest.PathOf(record), proposal.ReceivedAt);
    }

    public void SendSync(ClientLink link, in PendingSync sync)
    {
        int mark = link.Output.BeginFrame();
        var writer = new JuteWriter(link.Output);
        new ReplyHeader(sync.Xid, applied.LastSeen.Value, ErrorCode.Ok).Write(ref writer);
        new SyncResponse(sync.Path).Write(ref writer);
        Answered(link, OpCode.Sync, sync.Xid, applied.LastSeen.Value, sync.ReceivedAt, EndFrame(link.Output, ref writer, mark));
        if (context.IsSlow(sync.ReceivedAt))
            context.ReportSlow(link, OpCode.Sync, sync.Path, sync.ReceivedAt);
    }

    /// <summary>Sends a response that has no body.</summary>
    public void SendHeader(ClientLink link, RequestHeader header, ErrorCode error, long receivedAt)
    {
        int mark = link.Output.BeginFrame();
        var writer = new JuteWriter(link.Output);
        new ReplyHeader(header.Xid, applied.LastSeen.Value, error).Write(ref writer);
        Answered(link, header.Type, header.Xid, applied.LastSeen.Value, receivedAt, EndFrame(link.Output, ref writer, mark));
        if (context.IsSlow(receivedAt))
            context.ReportSlow(link, header.Type, null, receivedAt);
    }

    /// <summary>Sends a response ahead of queued requests. As in Apache, the statistics count the packet but record no latency.</summary>
    public void SendOutOfBand(ClientLink link, ReplyHeader header, SaslToken? token = null)
    {
        int mark = link.Output.BeginFrame();
        var writer = new JuteWriter(link.Output);
        header.Write(ref writer);
        token?.Write(ref writer);
        _statistics.AddFrame(EndFrame(link.Output, ref writer, mark));
        FrameSent(link);
    }

    /// <summary>
    /// Starts counting one transaction's watch events against <see cref="ReplicaOptions.MaxEventBytes"/>. The runtime's own output check
    /// would come too late: it runs after the whole transaction, which can delete thousands of znodes that thousands of clients watch.
    /// </summary>
    public void BeginEvents(TransactionRecord record) => (_eventBudget, _isLoneDelete) = (context.Options.MaxEventBytes, record is DeleteTransaction);

    /// <summary>
    /// Appends the siblings to a delete event (see <see cref="SiblingEvents"/>), but only for a single delete. In the middle of a larger
    /// transaction, the listing would show a half-changed tree.
    /// </summary>
    public void AppendSiblings(ClientLink link, string path, ref JuteWriter writer)
    {
        if (_isLoneDelete)
            SiblingListing.TryWrite(path, applied.State, link, ref writer);
    }

    /// <summary>Counts an event of <paramref name="size"/> bytes that a connection has written to its output.</summary>
    public void EventSent(ClientLink link, int size)
    {
        _statistics.WatchBytes += size;
        _statistics.AddFrame(size);
        FrameSent(link);
        _eventBudget -= size;
        if (_eventBudget >= 0)
            return;

        // The watch table is being enumerated, so the connection cannot be closed until EndEvents.
        link.IsFlooded = true;
        _flooded.Add(link);
        _eventBudget += link.EventBytes;
        link.EventBytes = 0;
        link.Output.Shrink(FloodedOutputBytes);
    }

    /// <summary>Closes the connections whose events exceeded the limit.</summary>
    public void EndEvents()
    {
        (_eventBudget, _isLoneDelete) = (long.MaxValue, false);
        if (_flooded.Count == 0)
            return;

        foreach (ClientLink link in _flooded)
            connections.Close(link, CloseReason.Flooded);
        context.Trace(TraceKind.Note, applied.LastProcessed.Value,
            $"closed {_flooded.Count} connections: the watch events of one transaction exceed the unread limit for all clients");
        _flooded.Clear();
    }

    /// <summary>Ends a frame, and returns its size without the length prefix.</summary>
    private static int EndFrame(FrameBuffer output, ref JuteWriter writer, int mark)
    {
        writer.Flush();
        output.EndFrame(mark);
        return output.Length - mark - sizeof(int);
    }

    private void AppendQueue(ClientLink link, string child, ref JuteWriter writer)
    {
        long space = Math.Min(MaxOutputWithListing - link.Output.Length - link.Statistics.Unsent, context.ResponseMemory.MaxReplyBytes(link));
        if (SiblingListing.TryWrite(child, applied.State, link, ref writer, QueueEntry.MaxListed, space) is > 0 and long size)
            _statistics.Namespaces?.AddListing(child.AsSpan(0, child.LastIndexOf('/')), size);
    }

    private void Answered(ClientLink link, OpCode operation, int xid, long zxid, long receivedAt, int size, bool isUpdate = false)
    {
        long latency = context.Now - receivedAt;
        link.Statistics.Answered(operation, xid, zxid, context.Now, latency);
        _statistics.AddLatency(isUpdate, latency);
        if (operation != OpCode.Ping)
            _statistics.ResponseBytes += size;
        _statistics.AddFrame(size);
        FrameSent(link);
    }

    private void FrameSent(ClientLink link)
    {
        link.Statistics.PacketsSent++;
        _statistics.PacketsSent++;
        context.Outbox.MarkDirty(link);
    }
}
