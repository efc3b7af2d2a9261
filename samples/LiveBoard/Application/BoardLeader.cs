using System.Globalization;
using System.Text;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace LiveBoard;

/// <summary>Increments a counter on the elected instance. Each write checks the leadership term, so a former leader cannot write.</summary>
internal sealed class BoardLeader(ICoordinationClient client) : ElectedBackgroundService
{
    public const string ElectionPath = "/liveboard/election";
    public static readonly ZnodePath CounterPath = "/liveboard/counter";

    private CancellationTokenSource? _term;

    /// <summary>Ends the current term if this instance is elected, so that the next candidate takes over.</summary>
    public void Resign() => Volatile.Read(ref _term)?.Cancel();

    protected override async Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken)
    {
        using CancellationTokenSource resigned = term.CreateLinkedTokenSource(stoppingToken);
        Volatile.Write(ref _term, resigned);
        try
        {
            await CountAsync(term, resigned.Token);
        }
        catch (OperationCanceledException) when (resigned.IsCancellationRequested)
        {
            // The instance resigned, lost leadership, or is shutting down. Returning ends the term.
        }
        finally
        {
            Volatile.Write(ref _term, null);
        }
    }

    private async Task CountAsync(LeaderTerm term, CancellationToken cancellationToken)
    {
        while (true)
        {
            await Task.Delay(TimeSpan.FromSeconds(1), cancellationToken);
            try
            {
                Znode? counter = await client.TryGetAsync(CounterPath, cancellationToken);
                byte[] next = Encoding.UTF8.GetBytes((ReadCount(counter) + 1).ToString(CultureInfo.InvariantCulture));
                IZnodeTransaction write = client.BeginTransaction().GuardedBy(term);
                write = counter is null ? write.Create(CounterPath, next) : write.Set(CounterPath, next);
                if (!(await write.TryCommitAsync(cancellationToken)).Committed)
                    return;
            }
            catch (CoordinationException e) when (e is OutcomeUnknownException or ConnectionUnavailableException)
            {
                // Leadership survives a short disconnection, but an unhandled exception would end the term.
                // The next read shows whether the write was applied.
            }
        }
    }

    public static int ReadCount(Znode? counter) =>
        counter is not null && int.TryParse(counter.Data.Span, CultureInfo.InvariantCulture, out int count) ? count : 0;
}
