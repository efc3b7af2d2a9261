using Coordination.Server.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Network.PeerChecks;

/// <summary>Turns the results of one voter's checks into its status and log messages. Only <see cref="Status"/> is thread-safe.</summary>
internal sealed class VoterHealth(long server, ILogger logger, TimeProvider time)
{
    /// <summary>How long a voter may fail without a warning, which is enough for a restart.</summary>
    private static readonly TimeSpan RestartGrace = TimeSpan.FromSeconds(10);

    /// <summary>The same for a voter that has never been seen, because the members of a new ensemble start at different times.</summary>
    private static readonly TimeSpan StartGrace = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan WarningInterval = TimeSpan.FromMinutes(5);

    private volatile VoterStatus _status = new(server, Verdict.Unverified, "It has not been checked yet.", []);
    private long? _failingSince;
    private long? _warnedAt;
    private bool _isLogged;

    public VoterStatus Status => _status;

    public void Verified() => Pass(_status with { Verdict = Verdict.Verified, Reason = "" });

    public void Unverified(string reason) => Pass(new VoterStatus(server, Verdict.Unverified, reason, []));

    /// <param name="wasSeen">Whether the voter has run at some time since this member started.</param>
    public void Failed(string cause, bool wasSeen)
    {
        // One failure is not reported, because a connection may just be being replaced.
        if (_failingSince is not { } since)
        {
            _failingSince = time.GetTimestamp();
            return;
        }

        cause = string.Concat(cause.Select(static c => char.IsControl(c) ? ' ' : c));
        bool isWarningDue = _warnedAt is { } warnedAt
            ? time.GetElapsedTime(warnedAt) >= WarningInterval
            : time.GetElapsedTime(since) >= (wasSeen ? RestartGrace : StartGrace);
        if (isWarningDue)
        {
            PeerCheckLog.LogFailed(logger, server, cause);
            _warnedAt = time.GetTimestamp();
        }
        else if (wasSeen && !_isLogged)
        {
            PeerCheckLog.LogLost(logger, server, cause);
        }

        _isLogged |= isWarningDue || wasSeen;
        _status = _status with { Verdict = Verdict.Failed, Reason = cause };
    }

    public void Compared((string Setting, string Text)[] differences)
    {
        foreach ((_, string text) in differences.Except(_status.Differences))
            PeerCheckLog.LogDiffers(logger, text);
        foreach ((string setting, _) in _status.Differences.Where(old => !Array.Exists(differences, now => now.Setting == old.Setting)))
            PeerCheckLog.LogAgrees(logger, server, setting);
        _status = _status with { Differences = differences };
    }

    private void Pass(VoterStatus status)
    {
        if (_isLogged)
            PeerCheckLog.LogRecovered(logger, server);
        (_failingSince, _warnedAt, _isLogged) = (null, null, false);
        _status = status;
    }
}
