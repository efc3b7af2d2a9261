using System.Diagnostics.CodeAnalysis;
using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Client;

/// <summary>Starts a client's session and creates its components on first use, and closes the components at the end. Thread-safe.</summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "The source has no timer or wait handle.")]
internal sealed class ClientLifetime(
    CoordinationClient client, CoordinationOptions options, SessionLoop loop, AclSelector access, ClientMetrics metrics, ILogger log)
{
    private readonly CancellationTokenSource _closing = new();
    private readonly Lock _gate = new();
    private volatile ClientComponents? _parts;
    private Task<ClientComponents>? _opening;
    private int _disposed;

    /// <summary>The in-process server, or null to use the connection string.</summary>
    public ICoordinationEndpoint? Endpoint { get; init; }

    /// <summary>For a view of another client's session, the lifetime of that client.</summary>
    public ClientLifetime? Owner { get; init; }

    /// <summary>The components, or null before the first use.</summary>
    public ClientComponents? Parts => _parts;

    public bool IsClosed => Volatile.Read(ref _disposed) != 0;

    /// <summary>Ends the streams and rejects further calls. Returns false if that was already done.</summary>
    public bool TryClose()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0)
            return false;

        NoInlineContext.Complete(static closing => closing.Cancel(), _closing);
        _parts?.CloseStreams();
        return true;
    }

    public ValueTask<ClientComponents> OpenAsync(CancellationToken cancellationToken)
    {
        ObjectDisposedException.ThrowIf(Volatile.Read(ref _disposed) != 0, typeof(CoordinationClient));
        if (_parts is { } parts)
            return new(parts);

        Task<ClientComponents> opening;
        lock (_gate)
        {
            if (_opening is null)
                GuaranteedDeletes.Leave(_opening = OpenAsync());
            opening = _opening;
            if (opening.IsFaulted)
                _opening = null;
        }

        return new(opening.WaitAsync(cancellationToken));
    }

    private async Task<ClientComponents> OpenAsync()
    {
        if (Owner is not null)
        {
            await Owner.OpenAsync(CancellationToken.None);
            return CreateComponents(root: "");
        }

        string connectionString = options.ConnectionString;
        if (Endpoint is not null)
        {
            try
            {
                Endpoint.EnsureStarted();
                await Endpoint.Ready.WaitAsync(_closing.Token);
            }
            catch (OperationCanceledException e) when (_closing.IsCancellationRequested)
            {
                throw new ObjectDisposedException("The client was disposed before the embedded server was ready.", e);
            }
            catch (Exception e) when (Endpoint is not AbsentEndpoint)
            {
                log.EndpointFailed(e);
                throw;
            }

            connectionString = Endpoint.ConnectionString;
        }

        Random? order = options.KeepsServerOrder ? null : Random.Shared;
        ServerList servers = ServerList.Parse(connectionString, order, options.PreferLocalServer, options.AllowUnusualChroot);
        Endpoint?.Attach(client);
        loop.Start(servers);
        return CreateComponents(servers.Chroot);
    }

    private ClientComponents CreateComponents(string root)
    {
        _parts = new(
            root,
            chroot => new(loop, new(chroot), access, metrics, !options.DisableTracing),
            options.OperationTimeout,
            metrics,
            log,
            _closing.Token);
        _ = CloseStreamsAtEndAsync(_parts);

        // The barrier ensures that either TryClose sees _parts or this method sees _disposed.
        Interlocked.MemoryBarrier();
        if (_disposed != 0)
            _parts.CloseStreams();
        else if (options.FollowEnsemble && Owner is null)
            client.FollowEnsemble();
        return _parts;
    }

    // Ends the watch streams when rejected credentials or an internal failure close the client, because Dispose is not called then.
    private async Task CloseStreamsAtEndAsync(ClientComponents parts)
    {
        await loop.Ended;
        parts.CloseStreams(loop.AuthenticationFailure is { } failure ? new AuthenticationFailedException(failure) : null);
    }
}
