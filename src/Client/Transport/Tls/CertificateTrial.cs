namespace Coordination.Client;

/// <summary>
/// Finds out whether a server refuses the client's certificate. Such a server closes the connection without a reason, and so does a member
/// without a quorum. Only that member answers <c>srvr</c>. Thread-safe.
/// </summary>
internal sealed class CertificateTrial(TlsSettings tls, TimeProvider time)
{
    private static readonly TimeSpan TrialTimeout = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private Candidate? _suspect;
    private Task? _trial;
    private volatile bool _wasRefused;

    /// <summary>The result of the latest trial that has ended.</summary>
    public bool WasRefused => _wasRefused;

    /// <summary>Records the server that last closed a connection after its TLS handshake.</summary>
    public void Suspect(ServerConnection connection)
    {
        lock (_gate)
            _suspect = new(connection.EndPoint, connection.Host);
    }

    /// <summary>Tries the certificate on the suspected server, if there is one. Concurrent callers share one trial, which never throws.</summary>
    public Task RunAsync()
    {
        lock (_gate)
        {
            if (_suspect is { } server && _trial is not { IsCompleted: false })
                _trial = Task.Run(async () => _wasRefused = await IsRefusedAsync(server), CancellationToken.None);
            return _trial ?? Task.CompletedTask;
        }
    }

    private async Task<bool> IsRefusedAsync(Candidate server)
    {
        ServerAddress address = new(server.EndPoint.Address.ToString(), server.EndPoint.Port);
        ServerProbe probe = new(address, tls, Timeout.InfiniteTimeSpan, time) { TlsOverride = () => tls.For(server.Host) };
        using CancellationTokenSource timeout = new(TrialTimeout, time);
        try
        {
            // The server's certificate is known only after a complete handshake, and the round trip only after a reply.
            return await probe.GetStatusAsync(timeout.Token) is { CertificateExpiry: not null, RoundTrip: null };
        }
        catch (OperationCanceledException)
        {
            // A server that hangs has refused nothing.
            return false;
        }
    }
}
