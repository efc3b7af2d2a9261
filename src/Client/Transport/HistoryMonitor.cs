using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Client;

/// <summary>
/// Notifies the application when the servers have lost data that the client has seen, or when their data was restored from a backup.
/// Requires the I/O lock.
/// </summary>
internal sealed class HistoryMonitor(ClientSession session, SessionPublisher publisher, RequestPipeline requests, ILogger log)
{
    private readonly SeenHistory _seen = session.Seen;

    // The zxid and the time of the transaction that gave the ensemble its identity.
    private (long Zxid, long Time)? _identity;
    private bool _isIdentityRead;
    private bool _isIdentityDue;
    private long _lastSession;

    // An earlier session on a standalone server, until a server has said whether it has erased that session.
    private long _sessionToCheck;

    /// <summary>
    /// Sends the requests that detect lost or restored data, ahead of queued requests, so that even an idle client notices.
    /// </summary>
    public void Connected(ServerConnection connection, bool isNewSession, TimeSpan now)
    {
        if (_seen.ToCompare != 0 || (_seen.WasRefused && _seen.Restore.NeedsResponse))
            requests.WritePing(connection, now);
        _seen.WasRefused = false;
        _isIdentityRead &= !isNewSession;
        _isIdentityDue = !_isIdentityRead;

        bool wasStandalone = new Zxid(Math.Max(_seen.LastZxid, _seen.ToCompare)) is { Epoch: 0, Value: > 0 };
        if (isNewSession && wasStandalone && _sessionToCheck == 0)
            _sessionToCheck = _lastSession;
        _lastSession = session.Id;
        if (_sessionToCheck != 0)
            requests.Write(connection, new IdentityRequest(ErasedSessions.PathOf(_sessionToCheck), SessionChecked), now);
    }

    /// <summary>
    /// Reads the ensemble's identity once per session, ahead of queued requests. A new client first waits for a response with an epoch,
    /// because a standalone server has no identity, and a server with enforce.auth closes a client that has not yet authenticated.
    /// </summary>
    public void BeforeSend(ServerConnection connection, TimeSpan now)
    {
        if (!_isIdentityDue)
            return;

        bool expectsIdentity = _identity is not null || _seen.Restore.NeedsIdentity || new Zxid(_seen.LastZxid).Epoch > 0;
        if (!expectsIdentity)
            return;

        _isIdentityDue = false;
        requests.Write(connection, new IdentityRequest(RestoredHistory.IdentityPath, IdentityRead), now);
    }

    /// <summary>Checks the zxid of a response on an established connection.</summary>
    public void Responded(long zxid)
    {
        // A read-only server may lag behind the ensemble, so its zxid proves nothing.
        long seen = _seen.ToCompare;
        if (seen != 0 && !session.IsReadOnly && _seen.IsAheadOf(zxid))
        {
            log.HistoryReset(seen, zxid);
            ReportReset();
        }

        if (_seen.Restore.NeedsResponse)
            ReportRestore(_seen.Restore.Responded(zxid));
    }

    private void IdentityRead(ZnodeStat? stat)
    {
        _isIdentityRead = true;
        if (_seen.Restore.NeedsIdentity)
            ReportRestore(_seen.Restore.IdentityRead(stat));

        // A read-only server has no quorum, so its data need not be the ensemble's.
        if (session.IsReadOnly || stat is not { Version: RestoredHistory.IdentityVersion } known)
            return;

        bool isReplaced = _identity is { } earlier && earlier != (known.Mzxid, known.Mtime);
        _identity = (known.Mzxid, known.Mtime);
        if (isReplaced)
            ReportReplacement();
    }

    private void SessionChecked(ZnodeStat? stat)
    {
        // A real znode at that path has a czxid, and is no answer.
        if (_sessionToCheck != 0 && stat is { Czxid: 0 })
            ReportReplacement();
        _sessionToCheck = 0;
    }

    private void ReportReplacement()
    {
        if (publisher.Session.HistoryWasReset)
            return;

        log.IdentityChanged();
        ReportReset();
    }

    private void ReportRestore(bool wasRestored)
    {
        if (!wasRestored)
            return;

        log.HistoryRestored();
        ReportReset();
    }

    private void ReportReset()
    {
        _sessionToCheck = 0;
        publisher.HistoryWasReset();
    }
}
