using Microsoft.Extensions.Logging;

namespace Coordination.Client;

/// <summary>
/// Warns that the certificate in use expires soon or has expired. Servers check a certificate only when a connection opens, so nothing else
/// would show it before the next failover. Thread-safe.
/// </summary>
internal sealed class CertificateExpiry(CertificateFile file, HealthProblem problem, TimeProvider time, ILogger log)
{
    private static readonly TimeSpan ReminderInterval = TimeSpan.FromDays(1);

    private readonly Lock _gate = new();
    private DateTimeOffset _remindAt;

    public void Check()
    {
        lock (_gate)
        {
            DateTimeOffset now = time.GetUtcNow();
            if (file.Accepted is not { } certificate || !certificate.Lifetime.IsNearExpiry(now))
            {
                problem.Clear();
                return;
            }

            bool hasExpired = now > certificate.Lifetime.NotAfter;
            string state = hasExpired ? "has expired, so the client cannot reconnect" : "expires soon";
            bool isNew = problem.Report($"The client certificate ({certificate.Description}) {state}. Renew it, and replace {file.Name}.");
            if (!isNew && now < _remindAt)
                return;

            _remindAt = now + ReminderInterval;
            if (hasExpired)
                log.CertificateExpired(certificate.Description, file.Name);
            else
                log.CertificateExpiring(certificate.Description, file.Name);
        }
    }
}
