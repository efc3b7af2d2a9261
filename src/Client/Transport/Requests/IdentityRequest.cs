using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// Reads the stat of a path from which <see cref="HistoryMonitor"/> learns that the servers' data was restored or replaced.
/// A failed read is repeated on reconnect.
/// </summary>
/// <param name="completed">Receives the stat, or null if the server returns an error. It runs under the I/O lock.</param>
internal sealed class IdentityRequest(string path, Action<ZnodeStat?> completed) : PendingRequest(OpCode.Exists, DisconnectRule.OutcomeUnknown)
{
    /// <inheritdoc/>
    public override void WriteBody(ref JuteWriter writer) => new ExistsRequest(path, Watch: false).Write(ref writer);

    /// <inheritdoc/>
    public override void Complete(in ReplyHeader header, ref JuteReader reader, WatchRegistry watches) =>
        completed(header.Error == ErrorCode.Ok ? ExistsResponse.Read(ref reader).Stat : null);

    /// <inheritdoc/>
    public override void Fail(RequestFailure failure, string detail)
    {
    }
}
