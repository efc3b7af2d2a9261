using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

/// <summary>
/// Watches a changing znode across member faults. Each watch must fire once, and only for a change made after the read that set it.
/// </summary>
internal sealed class WatchChecker : IDisposable
{
    private readonly SteadySession _session;
    private readonly string _path;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _watching;
    private bool _isSet;
    private int _fired;
    private int _version = -1;

    public WatchChecker(ProcessEnsemble ensemble, string path)
    {
        _path = path;
        _session = new SteadySession(ensemble, 60_000)
        {
            Fired = OnEvent,
            Watches = () => _isSet ? new SetWatches(0, [path], [], []) : null,
        };
        _watching = Task.Run(WatchAsync);
    }

    public int Fired => Volatile.Read(ref _fired);

    /// <summary>Waits until the watcher has read at least the given version.</summary>
    public async Task SeesAsync(int version) => await Eventually.HoldsAsync(
        async () =>
        {
            if (_watching.IsCompleted)
                await _watching;
            return Volatile.Read(ref _version) >= version;
        },
        () => $"the watch on {_path} is set but has not fired: last read version {_version}, current version {version}");

    /// <summary>Stops watching, and throws if a violation was detected.</summary>
    public async Task EndAsync()
    {
        await _stop.CancelAsync();
        await _watching;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _stop.Cancel();
        _session.Dispose();
        _stop.Dispose();
    }

    private void OnEvent(WatcherEvent fired)
    {
        if (fired.Type != WatchEventType.NodeDataChanged || fired.Path != _path)
            throw new InvalidOperationException($"{fired} is not an event of a data watch on {_path}.");
        if (!_isSet)
            throw new InvalidOperationException($"A watch on {_path} fired twice.");
        _isSet = false;
        Interlocked.Increment(ref _fired);
    }

    private async Task WatchAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            if (_isSet)
            {
                await _session.StayAsync();
                await Task.Delay(20, CancellationToken.None);
                continue;
            }

            RawReply reply;
            try
            {
                reply = await _session.CallAsync(OpCode.GetData, new GetDataRequest(_path, Watch: true));
            }
            catch (IOException)
            {
                // The connection broke. No watch remains: even if the read set one, the server removed it when the connection closed.
                continue;
            }

            // It is safe to mark the watch as set only now, because its notification cannot arrive before this response.
            _isSet = true;
            int version = reply.As<GetDataResponse>().Stat.Version;
            if (version <= _version)
                throw new InvalidOperationException($"A watch on {_path} fired and version {version} was read; {_version} was known before.");
            Volatile.Write(ref _version, version);
        }
    }
}
