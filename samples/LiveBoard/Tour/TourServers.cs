using System.Diagnostics;
using Coordination.Server;

namespace LiveBoard;

/// <summary>Stops the ensemble's leader, times the takeover and restarts the server. Only one server is ever down, so the quorum survives.</summary>
internal sealed class TourServers(EmbeddedEnsemble ensemble, TourObserver observer, Timeline timeline)
{
    // Long enough to see, and short enough that a client that knows only this server keeps its session.
    private static readonly TimeSpan RestartDelay = TimeSpan.FromSeconds(1);

    private readonly BoardServers _servers = new(ensemble);
    private bool _isBusy;

    public bool CanStopLeader => !Volatile.Read(ref _isBusy);

    public Task<IReadOnlyList<ServerRow>> ReadAsync(CancellationToken cancellationToken) => _servers.ReadAsync(cancellationToken);

    /// <summary>Stops a server only if it is the leader, so that a repeated request does not stop its successor.</summary>
    public async Task StopLeaderAsync(long id, CancellationToken stopping)
    {
        if (ensemble.Leader?.Id != id || Interlocked.Exchange(ref _isBusy, true))
            return;
        try
        {
            await FailOverAsync(id, stopping);
            Volatile.Write(ref _isBusy, false);
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // The tour is stopping.
        }
        catch (IOException e)
        {
            // The control stays disabled, because the ensemble cannot spare a second server.
            timeline.Add("ensemble", $"Server {id} cannot restart: {e.Message}");
        }
    }

    private async Task FailOverAsync(long id, CancellationToken stopping)
    {
        Claim? holder = observer.RunningHolder;
        timeline.Add("ensemble", $"Server {id}, the leader, stopped.");
        long stoppedAt = Stopwatch.GetTimestamp();
        await _servers.KillAsync(id);
        EmbeddedMember leader = await ensemble.WaitForLeaderAsync(stopping);
        timeline.Add("ensemble", $"Server {leader.Id} became the leader, {Timeline.Since(stoppedAt)} after server {id} stopped.");

        await Task.Delay(RestartDelay, stopping);
        await _servers.RestartAsync(id, stopping);
        await ensemble.WaitForMemberAsync(id, stopping);
        string kept = holder is not null && holder == observer.RunningHolder ? $" {holder.Id} kept the lock and its token." : "";
        timeline.Add("server", $"Server {id} rejoined.{kept}");
    }
}
