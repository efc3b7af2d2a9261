using System.Net;
using Microsoft.Extensions.Logging;

namespace Coordination.Client;

/// <summary>
/// Implements <see cref="CoordinationOptions.RecoveryDirectory"/>: records this client's session, and ends those of terminated processes.
/// It works on the thread pool, so that a slow disk cannot stall the session. Failures are only logged. Thread-safe.
/// </summary>
internal sealed class SessionRecovery
{
    private const int MaxCloseAttempts = 3;
    private const int MaxParallelSessions = 8;

    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(2);

    private readonly CoordinationOptions _options;
    private readonly CoordinationClientServices _services;
    private readonly SessionLoop _loop;
    private readonly ILogger _log;
    private readonly TicketDirectory _directory;
    private readonly Lock _startupGate = new();

    // Held during file access, which can be slow.
    private readonly Lock _gate = new();

    // The sessions that were already recorded, and those that another process may use because the application has their tickets.
    private readonly HashSet<long> _notToRecord = [];
    private volatile Task? _startup;
    private TicketFile? _file;
    private long _recordedId;

    public SessionRecovery(CoordinationOptions options, CoordinationClientServices services, SessionLoop loop, ILogger log)
    {
        (_options, _services, _loop, _log) = (options, services, loop, log);

        // An embedded server can have another port after each start, so the application identifies it.
        string ensemble = options.ConnectionString.Length > 0
            ? TicketDirectory.EnsembleOf(options.ConnectionString)
            : $"embedded {AppContext.BaseDirectory} {services.Name}";
        _directory = new(options.RecoveryDirectory!, ensemble, loop.Time.Pauses, log);
        if (services.Resume is { } resumed)
            _notToRecord.Add(resumed.Id);
        loop.Publisher.Changes.Subscribe(OnChange);
    }

    /// <summary>
    /// Starts the recovery once, and waits briefly for it. It needs a session first, so that an outage does not use up the tickets.
    /// </summary>
    public Task EnsureStartedAsync()
    {
        if (_loop.Ticket is null)
            return Task.CompletedTask;
        lock (_startupGate)
            return _startup ??= WaitBrieflyAsync(Task.Run(StartAsync), _loop.Time.Timeouts);
    }

    /// <summary>Ensures that no recovery ends a session. Returns the ticket, or null if it is not safe to use.</summary>
    public SessionTicket? Export(SessionTicket ticket)
    {
        lock (_gate)
        {
            _notToRecord.Add(ticket.Id);
            return ticket.Id != _recordedId || TryErase() ? ticket : null;
        }
    }

    /// <summary>Waits briefly for the remaining work of a closed client, because the process may exit next.</summary>
    public Task FinishAsync() =>
        WaitBrieflyAsync(Task.WhenAll(Task.Run(TryErase), _startup ?? Task.CompletedTask), _loop.Time.Pauses);

    private static async Task WaitBrieflyAsync(Task work, TimeProvider time) => await work.WaitAsync(MaxWait, time)
        .ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);

    // A lost session keeps its file until the next session starts, because the servers may still have it.
    private void OnChange(SessionChange change)
    {
        if (change.State == SessionState.Connected)
        {
            Record();
            _ = EnsureStartedAsync();
        }
        else if (change.State == SessionState.Closed)
        {
            TryErase();
        }
    }

    private void Record()
    {
        lock (_gate)
        {
            if (_loop.Ticket is not { } ticket || !_notToRecord.Add(ticket.Id) || !TryErase())
                return;

            try
            {
                (_file, _recordedId) = (_directory.CreateFile(), ticket.Id);
                _file.Write(ticket, LocalFile.BootId());
            }
            catch (Exception e)
            {
                _log.RecoveryDirectoryUnusable(_options.RecoveryDirectory!, e.Message);
                TryErase();
            }
        }
    }

    private bool TryErase()
    {
        lock (_gate)
        {
            try
            {
                _file?.Erase();
                _file = null;
                return true;
            }
            catch (Exception e)
            {
                _log.RecoveryFileNotErased(_recordedId, e.Message);
                return false;
            }
        }
    }

    private async Task StartAsync()
    {
        Record();
        try
        {
            await Parallel.ForEachAsync(_directory.List(), new ParallelOptions { MaxDegreeOfParallelism = MaxParallelSessions }, RecoverAsync);
        }
        catch (Exception e)
        {
            _log.RecoveryDirectoryUnusable(_options.RecoveryDirectory!, e.Message);
        }
    }

    private async ValueTask RecoverAsync(string file, CancellationToken cancellationToken)
    {
        try
        {
            if (_directory.TakeIfAbandoned(file) is not { } ticket)
                return;

            // A close request can be lost. The session has ended only when the servers refuse to resume it.
            int attempts = 0;
            while (await ResumeAndCloseAsync(ticket, cancellationToken))
            {
                if (++attempts == MaxCloseAttempts)
                    throw new IOException("The servers did not confirm that they closed it.");
            }

            if (attempts > 0)
                _log.AbandonedSessionEnded(ticket.Id);
        }
        catch (Exception e)
        {
            _log.RecoveryFailed(file, e.Message);
        }
    }

    /// <summary>Returns whether the session still existed.</summary>
    private async Task<bool> ResumeAndCloseAsync(SessionTicket ticket, CancellationToken cancellationToken)
    {
        CoordinationOptions options = _options.Clone();
        options.RecoveryDirectory = null;
        options.AllowReadOnly = options.FollowEnsemble = options.PreferLocalServer = false;
        options.DisableMetrics = options.DisableTracing = true;
        if (options.ConnectionString.Length == 0)
            options.ConnectionString = _services.Endpoint!.ConnectionString;

        // Start with the member that has just answered, because another one may be silent.
        options.KeepsServerOrder = true;
        if (_loop.Publisher.Session is { Host: { } host, Server: IPEndPoint server })
            options.ConnectionString = $"{new ServerAddress(host, server.Port)},{options.ConnectionString}";

        await using var client = new CoordinationClient(
            options, new() { Resume = ticket, ConfigureTls = _services.ConfigureTls, Resolver = _services.Resolver, Time = _loop.Time });
        return (await client.ConnectAsync(cancellationToken)).Id == ticket.Id;
    }
}
