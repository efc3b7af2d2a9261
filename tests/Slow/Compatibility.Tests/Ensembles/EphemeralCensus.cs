using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

/// <summary>
/// Checks ephemeral znodes across member faults. On every member, the ephemerals of live sessions must remain, and those of closed or
/// abandoned sessions must be deleted.
/// </summary>
internal sealed class EphemeralCensus(ProcessEnsemble ensemble) : IDisposable
{
    private const string Parent = "/census";
    private const int Short = 1_500;
    private const int Attempts = 10;

    private readonly SteadySession _keeping = new(ensemble, 60_000);
    private readonly HashSet<string> _kept = new(StringComparer.Ordinal);

    public Task BeginAsync() => _keeping.HaveAsync(Parent);

    /// <summary>
    /// Creates three ephemerals before a fault: one each in the long-lived session, an abandoned session and a closed session.
    /// </summary>
    public async Task PrepareAsync(int round)
    {
        await _keeping.HaveAsync($"{Parent}/kept-{round}", CreateMode.Ephemeral);
        _kept.Add($"kept-{round}");
        if (_kept.Count > 3)
        {
            string oldest = $"kept-{round - 3}";
            await _keeping.InsistAsync(OpCode.Delete, new DeleteRequest($"{Parent}/{oldest}", -1));
            _kept.Remove(oldest);
        }

        await LeaveAsync($"{Parent}/left-{round}");
        using SteadySession ended = new(ensemble, 60_000);
        await ended.HaveAsync($"{Parent}/ended-{round}", CreateMode.Ephemeral);
        await ended.EndAsync();
    }

    /// <summary>Pings the long-lived session.</summary>
    public Task StayAsync() => _keeping.StayAsync();

    /// <summary>Waits until the abandoned sessions have expired and exactly the long-lived session's ephemerals exist.</summary>
    public async Task VerifyAsync(RawClient client, string where)
    {
        string[] found = [];
        await Eventually.HoldsAsync(
            async () =>
            {
                await _keeping.StayAsync();
                await EnsembleInspector.SyncAsync(client);
                found = await EnsembleInspector.ChildrenAsync(client, Parent);
                return _kept.SetEquals(found);
            },
            TimeSpan.FromSeconds(20),
            () => $"{where}: found the ephemerals {string.Join(", ", found)}, expected {string.Join(", ", _kept)}\n{ensemble}",
            TestContext.Current.CancellationToken);
        foreach (ZnodeStat stat in await EnsembleInspector.StatsAsync(client, [.. _kept.Select(static name => $"{Parent}/{name}")]))
            Assert.Equal(_keeping.Id, stat.EphemeralOwner);
    }

    /// <inheritdoc/>
    public void Dispose() => _keeping.Dispose();

    /// <summary>
    /// Creates an ephemeral in a short-lived session, and abandons the session. Retries, because the session can expire first on a busy
    /// machine.
    /// </summary>
    private async Task LeaveAsync(string path)
    {
        for (int attempt = 1; ; attempt++)
        {
            using SteadySession left = new(ensemble, Short);
            try
            {
                await left.HaveAsync(path, CreateMode.Ephemeral);
                return;
            }
            catch (SessionEndedException) when (left.Id != 0 && attempt < Attempts)
            {
                // Retries with a new session.
            }
        }
    }
}
