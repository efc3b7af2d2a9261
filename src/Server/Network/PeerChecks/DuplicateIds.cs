using System.Net;
using Coordination.Server.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Network.PeerChecks;

/// <summary>Detects two running servers with one id. Pass only the ids of members, which bounds its size. Thread-safe.</summary>
internal sealed class DuplicateIds(ILogger logger, TimeProvider time)
{
    /// <summary>How long evidence counts. A server without a leader connects at least once a minute.</summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(2);

    private readonly Lock _lock = new();
    private readonly Dictionary<long, (string? Previous, string? Current, IPAddress? Address)> _processes = [];
    private readonly Dictionary<long, (string Text, long FoundAt)> _evidence = [];

    public (long Server, string Text)[] Read()
    {
        lock (_lock)
            return [.. _evidence.Where(pair => IsRecent(pair.Key)).Select(static pair => (pair.Key, pair.Value.Text))];
    }

    /// <summary>Records which process uses an id. A restart also changes the process, but then the previous one never returns.</summary>
    public void Observe(long server, string process, IPAddress address)
    {
        lock (_lock)
        {
            (string? previous, string? current, IPAddress? other) = _processes.GetValueOrDefault(server);
            if (process == current)
                return;

            _processes[server] = (current, process, address);
            if (process == previous)
                Report(
                    server, Invariant($"Two running servers, at {other} and {address}, use the id {server}. Give each its own id in its myid file."));
        }
    }

    public void OwnIdClaimed(long server, IPAddress address)
    {
        lock (_lock)
        {
            Report(server, Invariant($"A server at {address} connected to server {server} with the same id. Give each server its own id in its myid ")
                + "file, and its own address in the member list.");
        }
    }

    private bool IsRecent(long server) => _evidence.TryGetValue(server, out var found) && time.GetElapsedTime(found.FoundAt) < Lifetime;

    private void Report(long server, string text)
    {
        if (!IsRecent(server))
            PeerCheckLog.LogDuplicateId(logger, text);
        _evidence[server] = (text, time.GetTimestamp());
    }
}
