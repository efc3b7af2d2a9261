using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Server.Diagnostics;

namespace Coordination.Server.Network;

/// <summary>
/// Holds the current certificates and reloads them when their files change. It polls the files' content, because file events and timestamps
/// miss a Kubernetes secret update, which swaps a link to the parent directory. The old certificates stay in use if the new files cannot be
/// loaded. An unexpired certificate also stays while it passes a check that its replacement fails, but a new trust store always takes effect.
/// </summary>
internal sealed class TlsCertificates : IAsyncDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ReminderInterval = TimeSpan.FromHours(1);

    /// <summary>How long before its expiry a certificate yields to one that peers might accept. Their clocks can be ahead.</summary>
    private static readonly TimeSpan ExpiryMargin = TimeSpan.FromMinutes(5);

    private readonly ServerTlsOptions _options;
    private readonly ServerLog _log;
    private readonly CancellationTokenSource _stopping = new();
    private readonly TimeProvider _time;
    private readonly TimeProvider _calendar;
    private Task _watching = Task.CompletedTask;
    private volatile CertificateCheck _current;
    private byte[] _seen = [];

    /// <summary>A renewed certificate that is held back. It has the same trust store as <see cref="Current"/>.</summary>
    private CertificateCheck? _waiting;
    private DateTimeOffset _remindAt;

    /// <summary>Loads the certificates.</summary>
    /// <param name="log">Receives the result of each reload.</param>
    /// <param name="calendar">The clock for validity periods. The default is the system clock, because peers use real time.</param>
    /// <exception cref="ServerConfigurationException">A file cannot be used.</exception>
    public TlsCertificates(ServerTlsOptions options, ServerLog log, TimeProvider time, TimeProvider? calendar = null)
    {
        _options = options;
        _log = log;
        _time = time;
        _calendar = calendar ?? TimeProvider.System;
        HomeDirectory.SetIfUnknown();

        // Take the fingerprint before loading, so that a change between the two steps causes a reload.
        if (options.ReloadCertificates)
            _seen = TryFingerprint(out _);
        _current = new CertificateCheck(TlsMaterial.Load(options, Keys), options);
        if (FaultOf(_current) is { } reason)
            log.CertificateNotValid(reason);
    }

    /// <summary>The certificates for the next handshake.</summary>
    public TlsMaterial Current => _current.Material;

    /// <summary>The keys from the files. A certificate in the options belongs to the application.</summary>
    public LoadedKeys Keys { get; } = new();

    /// <summary>How members check each other's names, or null for a port that serves clients.</summary>
    public QuorumTlsOptions? Quorum { get; init; }

    /// <summary>This server's hosts in the member list. A renewed certificate must keep one of them.</summary>
    public IReadOnlyList<string> OwnHosts { get; set; } = [];

    /// <summary>The time until the first certificate in the current chain expires, which is negative afterwards.</summary>
    public TimeSpan TimeToExpiry => _current.NotAfter - _calendar.GetUtcNow();

    /// <summary>Returns the certificates for one handshake, and the record of its connection.</summary>
    public (TlsMaterial Material, TlsConnection Connection) Begin(EndPoint? remote, Action close)
    {
        CertificateCheck current = _current;
        return (current.Material, new TlsConnection(this, current.Authority, remote, close));
    }

    /// <summary>Creates the options for a client's handshake.</summary>
    public SslServerAuthenticationOptions CreateHandshake(Socket socket) =>
        CreateHandshake(socket.RemoteEndPoint, () => socket.Shutdown(SocketShutdown.Both));

    public SslServerAuthenticationOptions CreateHandshake(EndPoint? remote, Action close)
    {
        (TlsMaterial material, TlsConnection connection) = Begin(remote, close);
        SslServerAuthenticationOptions handshake = material.CreateHandshake();
        if (handshake.ClientCertificateRequired)
            handshake.RemoteCertificateValidationCallback = connection.Observe(material, handshake.RemoteCertificateValidationCallback);
        return handshake;
    }

    /// <summary>Closes the connections whose authority has left the trust store, and returns their number.</summary>
    public int CloseUntrusted()
    {
        TlsConnection[] untrusted = Array.FindAll(TlsConnection.On(this), static connection => connection.IsUntrusted);
        foreach (TlsConnection connection in untrusted)
        {
            connection.Close();
            _log.Admin.UntrustedClosed(connection.Subject, connection.Address);
        }

        return untrusted.Length;
    }

    public void BeginWatching() => _watching = WatchAsync(_stopping.Token);

    /// <summary>Reloads changed files until cancelled. Returns at once if reloading is off.</summary>
    public async Task WatchAsync(CancellationToken cancellationToken)
    {
        if (!_options.ReloadCertificates)
            return;

        using PeriodicTimer timer = new(PollInterval, _time);
        while (await timer.WaitForNextTickAsync(cancellationToken).ConfigureAwait(false))
        {
            bool wasTrusted = _current.TrustFault is null;
            ReloadIfChanged();
            if (_options.ValidatesServers && wasTrusted && _current.TrustFault is { } fault)
                _log.PeerSecurity.OwnCertificateDistrusted(fault);
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stopping.Dispose();
        Keys.Release();
    }

    private void ReloadIfChanged()
    {
        byte[] found = TryFingerprint(out string? error);
        if (found.AsSpan().SequenceEqual(_seen))
        {
            if (_waiting is { } waiting)
                Choose(waiting, _current);
            return;
        }

        // Remember the fingerprint of unusable files too, so that the error is logged once instead of every second.
        _seen = found;
        _waiting = null;
        if (error is not null)
        {
            _log.CertificatesNotReloaded(error);
            return;
        }

        try
        {
            Reload();
        }
        catch (Exception e)
        {
            // The host's ConfigureHandshake callback can throw anything, and polling must continue.
            _log.CertificatesNotReloaded(e.Message);
        }
    }

    private void Reload()
    {
        CertificateCheck loaded = new(TlsMaterial.Load(_options, Keys), _options);
        _remindAt = DateTimeOffset.MinValue;
        Choose(loaded, new CertificateCheck(loaded.Material.WithCertificateOf(Current), _options));
    }

    private void Choose(CertificateCheck renewed, CertificateCheck previous)
    {
        if (ObjectionTo(renewed, previous) is not { } objection)
        {
            Use(renewed);
            return;
        }

        (_current, _waiting) = (previous, renewed);
        if (_calendar.GetUtcNow() < _remindAt)
            return;

        _remindAt = _calendar.GetUtcNow() + ReminderInterval;
        _log.CertificatesNotReloaded($"{objection}. Correct the files, or restart the server to use them as they are");
    }

    /// <returns>Why the renewed certificate must not replace the previous one now, or null.</returns>
    private string? ObjectionTo(CertificateCheck renewed, CertificateCheck previous)
    {
        DateTimeOffset now = _calendar.GetUtcNow();
        if (previous.InvalidityAt(now) is not null)
            return null;
        if (previous.NotAfter - now < ExpiryMargin && FaultOf(renewed) is null)
            return null;

        // Check the names first. If they are malformed, that throws during the reload, and not during a later poll.
        string? lostName = Quorum is { VerifyHostNames: false, BindCertificateToServerId: false }
            ? null
            : CertificateNames.FindLoss(
                previous.Material.Certificate, renewed.Material.Certificate, OwnHosts, allowWildcards: Quorum?.BindCertificateToServerId != true);
        return renewed.InvalidityAt(now) ?? renewed.NewFaultSince(previous) ?? lostName;
    }

    private void Use(CertificateCheck loaded)
    {
        (_current, _waiting) = (loaded, null);
        if (FaultOf(loaded) is { } fault)
            _log.CertificateNotValid(fault);
        else
            _log.CertificatesReloaded();
    }

    /// <summary>Why every peer rejects a certificate, or null.</summary>
    private string? FaultOf(CertificateCheck check) => check.InvalidityAt(_calendar.GetUtcNow()) ?? check.UsageFault;

    /// <summary>Hashes the key and trust stores. Returns an empty array if a file is unreadable, such as during its replacement.</summary>
    private byte[] TryFingerprint(out string? error)
    {
        error = null;
        try
        {
            return [.. new[] { _options.KeyStore, _options.TrustStore, _options.SuperUserTrustStore }.SelectMany(CertificateFiles.Fingerprint)];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException or ArgumentException
            or NotSupportedException)
        {
            error = e.Message;
            return [];
        }
    }
}
