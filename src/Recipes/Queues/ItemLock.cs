using System.Text;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// The ephemeral znode that locks a queue item. The next consumer's lock has the same name, so the znode's existence does not prove
/// ownership. The client therefore deletes it only in the session that created it. If that session ends, the server deletes it.
/// </summary>
internal sealed class ItemLock
{
    private readonly RecipeContext _context;
    private readonly byte[] _mark;
    private readonly SessionInfo _session;
    private readonly IDisposable _sessionHold;
    private readonly Lock _gate = new();
    private Task? _release;
    private CancellationTokenRegistration _onLoss;
    private CancellationTokenRegistration _onStop;

    private ItemLock(RecipeContext context, ZnodePath path, byte[] mark, ItemAttempt attempt, SessionInfo session, IDisposable sessionHold)
    {
        Attempt = attempt;
        _context = context;
        Path = path;
        _mark = mark;
        _session = session;
        _sessionHold = sessionHold;
        Loss = new(session, context.Logger);
    }

    public ZnodePath Path { get; }

    public ItemAttempt Attempt { get; }

    /// <summary>Whether a transaction that deletes the znode may have succeeded. The name may then belong to the next consumer.</summary>
    public bool MayBeDeleted { get; set; }

    public CancellationToken LostToken => Loss.Token;

    /// <summary>Cancels <see cref="LostToken"/> and the sources that are linked to it.</summary>
    public LossSignal Loss { get; }

    /// <summary>Tries to acquire the lock. Otherwise, it returns the attempt, and deletes a znode that it created in the background.</summary>
    /// <param name="create">Creates the znode with the given data. Returns the session that owns it, or null if it created none.</param>
    /// <returns>The lock, or null if another consumer holds it.</returns>
    public static async Task<ItemLock?> TryTakeAsync(RecipeContext context, ZnodePath path, ItemAttempt attempt, Func<byte[], Task<long?>> create)
    {
        // Consumers in this process share the session, so only this unique data identifies the znode's creator after a lost reply.
        string handler = attempt.Settings.Handler is { } name ? $" ({name})" : "";
        byte[] mark = Encoding.UTF8.GetBytes($"{RecipeContext.DefaultIdentity}{handler} {Guid.NewGuid()}");
        IDisposable sessionHold = context.Client.HoldSession();
        ItemLock? taken = null;
        bool mayExist = true;
        try
        {
            long? owner = await create(mark);
            mayExist = owner is not null;
            SessionInfo session = context.Client.Session;
            if (session.Id == owner)
                taken = new(context, path, mark, attempt, session, sessionHold);
            return taken;
        }
        catch (ZnodeExistsException)
        {
            mayExist = false;
            return null;
        }
        catch (Exception e) when (RetryRules.IsWriteRejection(e) || e is CoordinationException { Code: ErrorCode.QuotaExceeded })
        {
            mayExist = false;
            throw;
        }
        finally
        {
            if (taken is null)
            {
                if (mayExist)
                    _ = AbandonAsync(context, path, mark, attempt);
                else
                    attempt.Return();
                sessionHold.Dispose();
            }
        }
    }

    /// <summary>Repeats a step until it succeeds or cannot succeed. Never throws.</summary>
    /// <returns>A task that also completes when the servers reject writes. The retries then continue in the background.</returns>
    public static async Task CleanUpAsync(RecipeContext context, ZnodePath path, Func<Task> step, TimeSpan delay = default)
    {
        // Hold the session so that DetachAsync waits for this cleanup. A detached client could no longer delete the znode.
        using IDisposable sessionHold = context.Client.HoldSession();
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        await Task.Delay(delay, context.Time);
        using BackgroundLoop loop = context.Loop($"Releasing {path}");
        while (true)
        {
            try
            {
                await step();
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
                _ = CleanUpAsync(context, path, step, RetryRules.WriteRejectionDelay);
                return;
            }
            catch (Exception e) when (e is CoordinationException or ObjectDisposedException or OperationCanceledException)
            {
                // Access is denied, the client is closed or the session is lost. The end of the session deletes a lock.
                context.Logger.ReleaseUnconfirmed(path, e);
                return;
            }
            catch (Exception e) when (RetryRules.IsUnexpected(e))
            {
                await loop.PauseAsync(e, CancellationToken.None);
            }
        }
    }

    /// <summary>
    /// Hands the lock to the application. The attempt's end is recorded as soon as the lock is lost or the consumer is stopped, because
    /// neither is a crash, however long the handler takes to notice.
    /// </summary>
    public void Deliver(ZnodePath item, CancellationToken stopping)
    {
        Loss.InRequest = LostHandleScope.Acquired(item, LostToken);

        // The write is queued before Cancel returns, so it is still sent if the caller disposes the client next.
        _onStop = stopping.UnsafeRegister(static attempt => _ = ((ItemAttempt)attempt!).EndAsync(), Attempt);
        _onLoss = LostToken.UnsafeRegister(static attempt => _ = Task.Run(((ItemAttempt)attempt!).EndAndReturnAsync), Attempt);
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
    /// <param name="isDeleted">Whether the transaction that completed the item has deleted the znode.</param>
    /// <returns>
    /// A task that completes when the znode is gone, or when the servers reject writes. The delete is then retried in the background.
    /// </returns>
    public Task ReleaseAsync(bool isDeleted = false)
    {
        lock (_gate)
            return _release ??= ReleaseOnceAsync(isDeleted);
    }

    private async Task ReleaseOnceAsync(bool isDeleted)
    {
        Loss.Detach();
        _onLoss.Unregister();
        _onStop.Unregister();
        try
        {
            // End the attempt first. A consumer that finds it running without a lock counts a crash.
            if (isDeleted)
                Attempt.Return(isCompleted: true);
            else
                await Attempt.EndAndReturnAsync().WaitAsync(_session.Lost).ConfigureAwait(RetryRules.NoThrow);
            if (isDeleted || _session.Lost.IsCancellationRequested || _context.Client.Session.Id != _session.Id)
                return;

            // Send the delete once, and only in the lock's session. A second delete could remove the next consumer's lock.
            if (MayBeDeleted)
                await RemoveAsync(_context, Path, _mark);
            else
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

    private static async Task AbandonAsync(RecipeContext context, ZnodePath path, byte[] mark, ItemAttempt attempt)
    {
        using IDisposable sessionHold = context.Client.HoldSession();
        await attempt.EndAndReturnAsync();
        await RemoveAsync(context, path, mark);
    }

    /// <summary>Deletes the lock znode if it still contains this consumer's marker, after a write with an unknown outcome.</summary>
    private static Task RemoveAsync(RecipeContext context, ZnodePath path, byte[] mark) => CleanUpAsync(context, path, async () =>
    {
        SessionInfo session = context.Client.Session;
        await context.Client.SyncAsync(path, CancellationToken.None);
        if (await context.Client.TryGetAsync(path, CancellationToken.None) is { } znode && znode.Data.Span.SequenceEqual(mark))
            await context.Client.DeleteAsync(path, expectedVersion: null, options: null, session.Lost);
    });
}
