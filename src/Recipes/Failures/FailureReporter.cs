using System.Threading.Channels;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Keeps an ephemeral report while work is failing. Unlike a <see cref="PersistentNode"/>, it never affects the client's health check, and
/// nothing waits for it.
/// </summary>
internal sealed class FailureReporter(RecipeContext context, ZnodePath recipe, Func<FailureRecord?> describe)
{
    /// <summary>The minimum time between two writes.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    public static readonly TimeSpan RefusalDelay = TimeSpan.FromMinutes(1);

    private readonly ZnodePath _path = FailureRecord.DirectoryIn(ZnodePath.Root) / Guid.NewGuid().ToString();
    private readonly Channel<bool> _wake = SignalChannel.Create();
    private bool _mayExist;
    private bool _hasWarned;

    public static FailureReporter Start(RecipeContext context, ZnodePath recipe, Func<FailureRecord?> describe)
    {
        var reporter = new FailureReporter(context, recipe, describe);
        _ = Task.Run(reporter.RunAsync, CancellationToken.None);
        return reporter;
    }

    public void Wake() => _wake.Writer.TryWrite(true);

    /// <summary>Ends the loop after it has stored the last change.</summary>
    public void Complete() => _wake.Writer.TryComplete();

    private async Task RunAsync()
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        try
        {
            using IDisposable sessions = context.Client.SessionChanges.Subscribe(_ => Wake(), static _ => { }, Complete);
            await foreach (bool _ in _wake.Reader.ReadAllAsync())
            {
                while (await TryStoreAsync() is { } delay)
                    await Task.Delay(delay, context.Time);
                await Task.Delay(Interval, context.Time);
            }
        }
        catch (Exception e) when (BackgroundLoop.IsClientClosed(e))
        {
            // The end of the session deletes the report.
        }
    }

    /// <returns>The delay before another attempt, or null after a success.</returns>
    private async Task<TimeSpan?> TryStoreAsync()
    {
        try
        {
            await (describe() is { } record ? WriteAsync(record.ToBytes()) : DeleteAsync());
            return null;
        }
        catch (Exception e) when (!BackgroundLoop.IsClientClosed(e))
        {
            if (RetryRules.IsTransient(e) || e is ZnodeExistsException or ZnodeNotFoundException)
                return Interval;
            if (!_hasWarned)
                context.Logger.FailureNotReported(recipe, _path.Parent, e);
            _hasWarned = true;
            return RefusalDelay;
        }
    }

    private async Task WriteAsync(byte[] data)
    {
        ICoordinationClient client = context.Client;
        Znode? stored = _mayExist ? await client.TryGetAsync(_path) : null;
        if (stored is not null && stored.Stat.EphemeralOwner == client.Session.Id)
        {
            if (!stored.Data.Span.SequenceEqual(data))
                await client.SetAsync(_path, data);
            return;
        }

        // The servers may not have expired this client's previous session yet.
        if (stored is not null)
            await DeleteAsync();
        _mayExist = true;
        await client.CreateAsync(_path, data, new() { Kind = CreateKind.Ephemeral, CreateParents = true });
    }

    private async Task DeleteAsync()
    {
        if (!_mayExist)
            return;

        // After a denied create, a delete would be denied forever. The sync reveals a create whose reply was lost.
        await context.Client.SyncAsync(_path);
        if (await context.Client.ExistsAsync(_path) is not null)
            await context.Client.DeleteAsync(_path);
        _mayExist = false;
    }
}
