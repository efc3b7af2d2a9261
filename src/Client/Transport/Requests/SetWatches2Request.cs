using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// Restores watches, including recursive ones. A server can reject the request if it is overloaded or too old. Listeners of recursive
/// watches must then be notified. Listeners of one-shot watches need not be, because they read again after every reconnect.
/// </summary>
internal sealed class SetWatches2Request(SetWatches2 batch) : PendingRequest(OpCode.SetWatches2, DisconnectRule.OutcomeUnknown)
{
    /// <inheritdoc/>
    public override void WriteBody(ref JuteWriter writer) => batch.Write(ref writer);

    /// <inheritdoc/>
    public override void Complete(in ReplyHeader header, ref JuteReader reader, WatchRegistry watches)
    {
        if (header.Error == ErrorCode.Ok)
            return;
        foreach (string path in batch.PersistentRecursive!)
            watches.RecursiveRefused(path);
    }

    /// <inheritdoc/>
    public override void Fail(RequestFailure failure, string detail)
    {
        // The next connection restores the watches.
    }
}
