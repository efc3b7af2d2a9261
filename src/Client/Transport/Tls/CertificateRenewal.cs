using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;

namespace Coordination.Client;

/// <summary>
/// Polls the certificate file. It tries a new certificate on a separate connection, and retires the session's connection only if the
/// server accepts it. It runs on the thread pool, because no deadline depends on it: every reconnect also reads the file.
/// </summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "The source has no timer or wait handle.")]
internal sealed class CertificateRenewal(TlsSettings tls, CertificateFile file, RequestInbox inbox, ClientTime time, ILogger log)
{
    // The delay between trials of the same contents doubles up to this many polls.
    private const int MaxPollsPerTrial = 32;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan TrialTimeout = TimeSpan.FromSeconds(5);

    private readonly CancellationTokenSource _stop = new();
    private volatile ServerConnection? _connection;
    private Task? _polling;
    private string? _contents;
    private int _polls;
    private HealthProblem? _problem;
    private CertificateExpiry? _expiry;

    /// <summary>Shows an unusable file and an expiring certificate in a client's health check. Call it before the I/O thread starts.</summary>
    public void ReportTo(ICoordinationClient client) => (_problem, _expiry) = (new(client), new(file, new(client), time.Pauses, log));

    /// <summary>Records that a server accepted the connection's certificate. Requires the I/O lock.</summary>
    public void Connected(ServerConnection connection)
    {
        ClientCertificate certificate = connection.Certificate!;
        if (IsUnproven(certificate))
        {
            _problem?.Clear();
            log.CertificateRenewed(file.Name, certificate.Description);
        }

        file.Accepted = certificate;
        _expiry?.Check();
        _connection = connection;
        _polling ??= Task.Run(PollAsync, CancellationToken.None);
    }

    /// <summary>Whether the certificate differs from one that a server has accepted before.</summary>
    public bool IsUnproven(ClientCertificate certificate) => file.Accepted is { } accepted && accepted.Hash != certificate.Hash;

    /// <summary>Explains a connection that a server closed without a reason, as it does when it rejects a certificate.</summary>
    public string AdviceFor(ClientCertificate certificate) =>
        $"If the servers have a quorum, the client certificate ({certificate.Description}) may be revoked, expired or not trusted. "
        + $"In that case, replace {file.Name}."
        + (file.Objection is { } objection ? $" The current file cannot be used. {objection}" : " The application may also have reached maxClientCnxns.");

    public void Stop() => _ = _stop.CancelAsync();

    private async Task PollAsync()
    {
        using var timer = new PeriodicTimer(PollInterval, time.Pauses);
        await using CancellationTokenRegistration stopping = _stop.Token.Register(timer.Dispose);
        while (await timer.WaitForNextTickAsync(CancellationToken.None))
        {
            _expiry?.Check();
            if (_connection is { IsClosed: false, IsRetiring: false } connection && IsTrialDue())
                Report(await TryRenewAsync(connection));
        }
    }

    private bool IsTrialDue()
    {
        string? contents;
        try
        {
            contents = file.Hash();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            contents = null;
        }

        _polls = contents == _contents ? _polls + 1 : 1;
        _contents = contents;
        if (contents != file.Accepted!.Hash)
            return int.IsPow2(_polls) || _polls % MaxPollsPerTrial == 0;

        _problem?.Clear();
        return false;
    }

    /// <summary>Returns why the certificate in the file cannot be used, or null.</summary>
    private async Task<string?> TryRenewAsync(ServerConnection connection)
    {
        try
        {
            ClientCertificate renewed = file.Read();
            ServerAddress server = new(connection.EndPoint.Address.ToString(), connection.EndPoint.Port);
            ServerProbe trial = new(server, tls, TrialTimeout, time.Timeouts) { TlsOverride = () => tls.For(connection.Host, renewed) };
            if ((await trial.GetStatusAsync(_stop.Token)).Problem is { } problem)
                return $"A trial connection to {server} with the new certificate ({renewed.Description}) failed. {problem}";

            inbox.TryPost(() => connection.IsRetiring = true);
            return null;
        }
        catch (Exception e)
        {
            // The parsers of certificates and keys throw exceptions of many types.
            return e.Message;
        }
    }

    private void Report(string? reason)
    {
        // One failure is normal while a file is being written, or between the writes of a certificate and its key.
        if (reason is null || _polls == 1 || _stop.IsCancellationRequested)
            return;

        bool isFirst = _problem?.Report($"The changed certificate file {file.Name} cannot be used. See the log for the reason.") == true;
        if (isFirst || _polls == 2)
            log.CertificateUnusable(file.Name, reason);
    }
}
