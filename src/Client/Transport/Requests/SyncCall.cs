using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// A sync. If an earlier one covers it (see <see cref="SyncOrder"/>), it is sent as a read, so that it still completes after the session's
/// earlier requests.
/// </summary>
internal sealed class SyncCall(string serverPath, ZnodePath path)
    : Call<SyncRequest, SyncResponse>(OpCode.Sync, DisconnectRule.Resend, new(serverPath), path)
{
    private SyncOrder? _order;
    private long _number;

    public bool HasSucceeded { get; private set; }

    public void Join(SyncOrder order, long number) => (_order, _number) = (order, number);

    /// <inheritdoc/>
    public override void BeforeSend(WatchRegistry watches) => Type = _number <= _order?.LastCovered ? OpCode.Exists : OpCode.Sync;

    /// <inheritdoc/>
    public override void WriteBody(ref JuteWriter writer)
    {
        if (Type == OpCode.Sync)
            base.WriteBody(ref writer);
        else
            new ExistsRequest("/", Watch: false).Write(ref writer);
    }

    /// <inheritdoc/>
    public override void Complete(in ReplyHeader header, ref JuteReader reader, WatchRegistry watches)
    {
        HasSucceeded = header.Error == ErrorCode.Ok;
        if (Type == OpCode.Sync)
            base.Complete(header, ref reader, watches);
        else
            Succeed(new(header.Error == ErrorCode.NoAuth ? ErrorCode.Ok : header.Error, new(Body.Path), TimesSent));
    }
}
