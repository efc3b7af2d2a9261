using Coordination.Server.Diagnostics;

namespace Coordination.Server.Network;

/// <summary>
/// Holds the current certificates and reloads them when their files change. It polls the files' content, because file events and timestamps
/// miss a Kubernetes secret update, which swaps a link to the parent directory. The old certificates stay in use if the new files cannot be
/// loaded, or if the old ones are still valid and the new ones are expired or not yet valid.
/// </summary>
internal sealed class TlsCertificates : IAsyncDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private readonly ServerTlsOptions _options;
    private readonly ServerLog _log;
    private readonly CancellationTokenSource _stopping = new();
    private readonly TimeProvider _time;
    private readonly TimeProvider _calendar;
    private Task _watching = Task.CompletedTask;
    private TlsMaterial _current;
    private byte[] _seen = [];

    /// <summary>Reloaded certificates that are not yet valid or have expired, and so have not replaced <see cref="Current"/>.</summary>
    private TlsMaterial? _waiting;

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

        // Take the fingerprint before loading, so that a change between the two steps causes a reload.
        if (options.ReloadCertificates)
            _seen = TryFingerprint(out _);
        _current = TlsMaterial.Load(options);
        if (_current.InvalidityAt(_calendar.GetUtcNow()) is { } reason)
            log.CertificateNotValid(reason);
    }

    /// <summary>The certificates for the next handshake.</summary>
    public TlsMaterial Current => Volatile.Read(ref _current);

    /// <summary>The time until the current certificate expires, which is negative afterwards.</summary>
    public TimeSpan TimeToExpiry => Current.NotAfter - _calendar.GetUtcNow();

    public void BeginWatching() => _watching = WatchAsync(_stopping.Token);

    /// <summary>Reloads changed files until cancelled. Returns at once if reloading is off.</summary>
    public async Task WatchAsync(CancellationToken cancellationToken)
    {
        if (!_options.ReloadCertificates)
            return;

        using PeriodicTimer timer = new(PollInterval, _time);
        while (await timer.WaitForNextTickAsync(cancellationToken).ConfigureAwait(false))
            ReloadIfChanged();
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stopping.Dispose();
    }

    private void ReloadIfChanged()
    {
        byte[] found = TryFingerprint(out string? error);
        if (found.AsSpan().SequenceEqual(_seen))
        {
            if (_waiting is { } waiting)
                TryUse(waiting);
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
            if (TryUse(TlsMaterial.Load(_options)) is { } reason)
                _log.CertificatesNotReloaded(reason);
        }
        catch (Exception e)
        {
            // The host's ConfigureHandshake callback can throw anything, and polling must continue.
            _log.CertificatesNotReloaded(e.Message);
        }
    }

    /// <returns>Why the loaded certificates cannot be used yet, or null if they are now in use.</returns>
    private string? TryUse(TlsMaterial loaded)
    {
        DateTimeOffset now = _calendar.GetUtcNow();
        string? invalidity = loaded.InvalidityAt(now);
        _waiting = invalidity is not null && _current.InvalidityAt(now) is null ? loaded : null;
        if (_waiting is not null)
            return invalidity;

        Volatile.Write(ref _current, loaded);
        if (invalidity is null)
            _log.CertificatesReloaded();
        else
            _log.CertificateNotValid(invalidity);
        return null;
    }

    /// <summary>Hashes the key and trust stores. Returns an empty array if a file is unreadable, such as during its replacement.</summary>
    private byte[] TryFingerprint(out string? error)
    {
        error = null;
        try
        {
            return [.. CertificateFiles.Fingerprint(_options.KeyStore), .. CertificateFiles.Fingerprint(_options.TrustStore)];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException or ArgumentException
            or NotSupportedException)
        {
            error = e.Message;
            return [];
        }
    }
}
