using Microsoft.Extensions.Logging;

namespace Coordination.Client;

/// <summary>
/// Notifies the application when the servers have lost data that the client has seen, or when their data was restored from a backup.
/// Requires the I/O lock.
/// </summary>
internal sealed class HistoryMonitor(ClientSession session, SessionPublisher publisher, RequestPipeline requests, ILogger log)
{
    private readonly SeenHistory _seen = session.Seen;

    /// <summary>
    /// Sends the requests that detect lost or restored data, ahead of queued requests, so that even an idle client notices.
    /// </summary>
    public void Connected(ServerConnection connection, TimeSpan now)
    {
        if (_seen.ToCompare != 0 || (_seen.WasRefused && _seen.Restore.NeedsResponse))
            requests.WritePing(connection, now);
        _seen.WasRefused = false;
        if (_seen.Restore.NeedsIdentity)
            requests.Write(connection, new IdentityRequest(identity => ReportRestore(_seen.Restore.IdentityRead(identity))), now);
    }

    /// <summary>Checks the zxid of a response on an established connection.</summary>
    public void Responded(long zxid)
    {
        // A read-only server may lag behind the ensemble, so its zxid proves nothing.
        long seen = _seen.ToCompare;
        if (seen != 0 && !session.IsReadOnly && _seen.IsAheadOf(zxid))
        {
            log.HistoryReset(seen, zxid);
            publisher.HistoryWasReset();
        }

        if (_seen.Restore.NeedsResponse)
            ReportRestore(_seen.Restore.Responded(zxid));
    }

    private void ReportRestore(bool wasRestored)
    {
        if (!wasRestored)
            return;

        log.HistoryRestored();
        publisher.HistoryWasReset();
    }
}
