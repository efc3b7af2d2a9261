using System.Text;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// The ephemeral znode that locks a queue item. The next consumer's lock has the same name, so the znode's existence does not prove
/// ownership. The client therefore deletes it only in the session that created it. If that session ends, the server deletes it.
/// </summary>
internal sealed class ItemLock : IAsyncDisposable
{
    private static readonly CreateOptions Ephemeral = new() { Kind = CreateKind.Ephemeral, CreateParents = true };

    private readonly RecipeContext _context;
    private readonly byte[] _mark;
    private readonly SessionInfo _session;
    private readonly IDisposable _sessionHold;
    private readonly Lock _gate = new();
    private Task? _release;

    private ItemLock(RecipeContext context, ZnodePath path, byte[] mark, SessionInfo session, IDisposable sessionHold)
    {
        _context = context;
        Path = path;
        _mark = mark;
        _session = session;
        _sessionHold = sessionHold;
        Loss = new(session, context.Logger);
    }

    public ZnodePath Path { get; }

    public CancellationToken LostToken => Loss.Token;

    /// <summary>Cancels <see cref="LostToken"/> and the sources that are linked to it.</summary>
    public LossSignal Loss { get; }

    /// <summary>Tries to acquire the lock. If the call is canceled, a znode that it created is deleted in the background.</summary>
    /// <returns>The lock, or null if another consumer holds it.</returns>
    public static async Task<ItemLock?> TryTakeAsync(RecipeContext context, ZnodePath path, CancellationToken cancellationToken)
    {
        // Consumers in this process share the session, so only this unique data identifies the znode's creator after a lost reply.
        byte[] mark = Encoding.UTF8.GetBytes($"{RecipeContext.DefaultIdentity} {Guid.NewGuid()}");
        IDisposable sessionHold = context.Client.HoldSession();
        ItemLock? taken = null;
        bool mayExist = true;
        try
        {
            long owner = (await context.Client.CreateAsync(path, mark, Ephemeral, cancellationToken)).Stat.EphemeralOwner;
            SessionInfo session = context.Client.Session;
            if (session.Id == owner)
                taken = new(context, path, mark, session, sessionHold);
            return taken;
        }
        catch (ZnodeExistsException)
        {
            mayExist = false;
            return null;
        }
        catch (Exception e) when (RetryRules.IsWriteRejection(e))
        {
            mayExist = false;
            throw;
        }
        finally
        {
            if (taken is null)
            {
                if (mayExist)
                    _ = RemoveAsync(context, path, mark);
                sessionHold.Dispose();
            }
        }
    }

    /// <summary>Cancels a token source when the session is lost, before the next session sends any request.</summary>
    public IDisposable CancelWhenLost(CancellationTokenSource source) => _session.CancelWhenLost(source);

    /// <summary>Whether the release has started. The znode with this name may then belong to the next consumer.</summary>
    public bool IsReleased
    {
        get
        {
            lock (_gate)
                return _release is not null;
        }
    }

    /// <summary>Releases the lock. Never throws, and every call returns the same task.</summary>
    /// <returns>
    /// A task that completes when the znode is gone, or when the servers reject writes. The delete is then retried in the background.
    /// </returns>
    public Task ReleaseAsync()
    {
        lock (_gate)
            return _release ??= ReleaseOnceAsync();
    }

    public ValueTask DisposeAsync() => new(ReleaseAsync());

    private async Task ReleaseOnceAsync()
    {
        Loss.Detach();
        try
        {
            // Send the delete once, and only in the lock's session. A second delete could remove the next consumer's lock.
            if (!LostToken.IsCancellationRequested && _context.Client.Session.Id == _session.Id)
                await _context.Client.DeleteAsync(Path, expectedVersion: null, options: null, _session.Lost);
        }
        catch (Exception e) when (RetryRules.IsTransient(e) || RetryRules.IsWriteRejection(e) || RetryRules.IsUnexpected(e))
        {
            await RemoveAsync(_context, Path, _mark);
        }
        catch (Exception e) when (e is CoordinationException or OperationCanceledException)
        {
            _context.Logger.ReleaseUnconfirmed(Path, e);
        }
        catch (ObjectDisposedException)
        {
            // The client is closed: the end of its session deletes the znode.
        }
        finally
        {
            _sessionHold.Dispose();
        }
    }

    /// <summary>
    /// Deletes the lock znode if it still contains this consumer's marker. Used when a create or delete failed or has an unknown outcome.
    /// If the servers reject writes, the task completes and the retries continue in the background.
    /// </summary>
    private static async Task RemoveAsync(RecipeContext context, ZnodePath path, byte[] mark, TimeSpan delay = default)
    {
        // Hold the session so that DetachAsync waits for this cleanup. A detached client could no longer delete the znode.
        using IDisposable sessionHold = context.Client.HoldSession();
        await Task.Delay(delay, context.Time);
        using BackgroundLoop loop = context.Loop($"Deleting {path}");
        while (true)
        {
            try
            {
                SessionInfo session = context.Client.Session;
                await context.Client.SyncAsync(path, CancellationToken.None);
                if (await context.Client.TryGetAsync(path, CancellationToken.None) is { } znode && znode.Data.Span.SequenceEqual(mark))
                    await context.Client.DeleteAsync(path, expectedVersion: null, options: null, session.Lost);
                return;
            }
            catch (Exception e) when (RetryRules.IsTransient(e))
            {
                await Task.Delay(RetryRules.RetryDelay, context.Time);
            }
            catch (Exception e) when (RetryRules.IsWriteRejection(e))
            {
                if (delay == default)
                    context.Logger.ReleaseUnconfirmed(path, e);
                _ = RemoveAsync(context, path, mark, RetryRules.WriteRejectionDelay);
                return;
            }
            catch (Exception e) when (e is CoordinationException or ObjectDisposedException or OperationCanceledException)
            {
                // Access is denied, the client is closed or the session is lost. The end of the session deletes the znode.
                context.Logger.ReleaseUnconfirmed(path, e);
                return;
            }
            catch (Exception e) when (RetryRules.IsUnexpected(e))
            {
                await loop.PauseAsync(e, CancellationToken.None);
            }
        }
    }
}
