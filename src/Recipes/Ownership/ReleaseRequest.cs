using System.Text;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// The holder's side of Curator's revocation, in which another client sets the znode's data to <c>__REVOKE__</c>. The watch starts when the
/// token is first read. No request is missed, because the data stays until the holder reads it. The holder then writes its identity back,
/// so that other clients can still read it. It answers a write of its unchanged data in the same way, which shows that it is running.
/// </summary>
internal sealed class ReleaseRequest(RecipeContext context, Contender contender) : IDisposable
{
    private readonly CancellationTokenSource _asked = new();
    private readonly Lock _gate = new();
    private IDisposable? _watch;
    private bool _stopped;
    private int _restoredVersion;
    private TimeSpan? _exceededLimit;

    /// <summary>Canceled when a client requests the release. The first read starts the watch.</summary>
    public CancellationToken Token
    {
        get
        {
            lock (_gate)
            {
                if (!_stopped)
                    _watch ??= context.KeepWatching(contender.Path, context.Client.Observe(contender.Path)).Subscribe(OnView, OnFailed);
            }

            return _asked.Token;
        }
    }

    /// <summary>
    /// Asks a holder to release, and returns false if its znode is already gone. With <c>keepsData</c>, <c>__REVOKE__</c> is prepended to
    /// the holder's data instead of replacing it.
    /// </summary>
    public static async Task<bool> SendAsync(ICoordinationClient client, ZnodePath holder, bool keepsData, CancellationToken cancellationToken)
    {
        ReadOnlyMemory<byte> data = ReleaseSignal.Bytes;
        if (keepsData)
        {
            if (await client.TryGetAsync(holder, cancellationToken) is not { } znode)
                return false;
            data = ReleaseSignal.Before(znode.Data);
        }

        try
        {
            await client.SetAsync(holder, data, expectedVersion: null, cancellationToken);
            return true;
        }
        catch (ZnodeNotFoundException)
        {
            return false;
        }
    }

    /// <summary>
    /// Whether a holder is known to accept a request that keeps its data. Any other holder may be Curator's, which needs the signal alone.
    /// Before release 0.8.0, only the application's name showed that a holder was this library's.
    /// </summary>
    public static bool IsOfThisLibrary(LockContender holder) => !ContenderName.MayBeCurator(holder.Path.Name) || holder.Application is not null;

    /// <summary>Stops the watch without canceling the token.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _stopped = true;
            _watch?.Dispose();
        }
    }

    private void OnView(ZnodeView view)
    {
        if (view.Current is not { } znode)
            return;

        _exceededLimit ??= OverdueMark.LimitIn(Encoding.UTF8.GetString(znode.Data.Span));
        if (znode.Data.Span.StartsWith(ReleaseSignal.Bytes.Span))
        {
            context.Logger.ReleaseRequested(contender.Path);
            ApplicationTokens.CancelWithoutWaiting(_asked, context.Logger.TokenCallbackThrew);
        }
        else if (znode.Stat.Version <= _restoredVersion || !znode.Data.Span.SequenceEqual(contender.Data.Span))
        {
            return;
        }

        _restoredVersion = znode.Stat.Version + 1;
        _ = RestoreAsync(znode.Stat.Version);
    }

    /// <summary>Logs a failed watch. No other handling is needed, because a lost session is detected and reported separately.</summary>
    private void OnFailed(Exception error) => context.Logger.WaitInterrupted(contender.Path, error);

    private async Task RestoreAsync(int version)
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        try
        {
            ReadOnlyMemory<byte> data = _exceededLimit is { } limit
                ? Encoding.UTF8.GetBytes(OverdueMark.AddTo(Encoding.UTF8.GetString(contender.Data.Span), limit))
                : contender.Data;
            await context.Client.TrySetAsync(contender.Path, data, version);
        }
        catch (Exception)
        {
            // The znode is gone, the session is lost or the write is denied. The identity is only diagnostic, so ignore the failure.
        }
    }
}
