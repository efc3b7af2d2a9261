using Coordination.Client;
using Coordination.Recipes.Doctor;

namespace Coordination.Cli.Certificates;

/// <summary>Follows the clients that a revocation would disconnect: all that use one of the keys, in whichever certificate.</summary>
internal sealed class RunningInstances(IReadOnlyList<KnownCertificate> chosen, EnsembleStatus status)
{
    /// <summary>The wait for the clients of a member that cannot report them. It lets an instance load a file that is already deployed.</summary>
    public static readonly TimeSpan BlindWait = TimeSpan.FromSeconds(10);

    /// <summary>How long the keys must be absent, because no member lists a client that is reconnecting.</summary>
    private static readonly TimeSpan QuietPeriod = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private ConnectedClients _clients = ConnectedClients.Of(status);

    /// <summary>The affected clients in the latest reports.</summary>
    public ClientGroup[] Groups => [.. _clients.Groups.Where(group => chosen.Any(certificate => certificate.Key == group.Certificate?.Key))];

    /// <summary>Returns a sentence for each certificate in use, and one for the members whose clients are unknown.</summary>
    public string[] Describe() => [.. Groups.Select(Describe).Append(_clients.Caveat).OfType<string>()];

    /// <summary>Waits until the keys are no longer in use, but no longer than the limit, so that a thief cannot prevent a revocation.</summary>
    public async Task WaitAsync(Func<Task<EnsembleStatus>> readStatus, TimeSpan limit, TimeProvider time, CancellationToken cancellationToken)
    {
        long start = time.GetTimestamp();
        long lastUse = start;
        while (time.GetElapsedTime(start) < limit && time.GetElapsedTime(lastUse) < (_clients.IsComplete ? QuietPeriod : BlindWait))
        {
            await Task.Delay(PollInterval, time, cancellationToken);
            _clients = ConnectedClients.Of(await readStatus());
            if (Groups.Length > 0 || _clients.Unknown.Any(static member => !member.NeverReports))
                lastUse = time.GetTimestamp();
        }
    }

    private string Describe(ClientGroup group)
    {
        CertificateInUse used = group.Certificate!;
        bool isChosen = chosen.Any(one => (one.Key, one.Identity) == (used.Key, group.Identity) && used.Expires <= one.Expires);
        return $"The key {used.ShortKey} is in use by {group.Describe()}." + (isChosen
            ? ""
            : $" That is another certificate with the same key, which {used.Expiry}. A revocation covers the key, so renew it with a new key first.");
    }
}
