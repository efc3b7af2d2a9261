using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Ensembles;

/// <summary>
/// `ensemble --quorum-tls`: compares write throughput over TLS between members with Apache over TLS, and with the same build without TLS.
/// </summary>
internal static class QuorumTlsRun
{
    private const double TimesApache = 2.5;
    private const double TimesPlaintext = 0.7;
    private const string Plaintext = "Coordination without TLS";
    private static readonly string[] Writes = ["create 10x10", "set 10x10", "create 10x100", "set 10x100"];

    /// <returns>Whether all measured targets are met.</returns>
    public static bool Run(EnsembleSettings settings, bool writesPage)
    {
        EnsembleWork[] works = [.. EnsembleCatalogue.Works.Where(work => Writes.Contains(work.Name) && settings.Wants(work.Name))];
        Dictionary<(string Ensemble, string Work), Samples> samples = Measure(settings, works);
        var table = new Table(
            "Ensemble of three with TLS between members (medians, operations/s)",
            "Workload", KnownServers.OurName, "Compared with", "Its result", "Ratio", Table.TargetColumn, Table.MetColumn);
        List<bool> outcomes = [];
        foreach (EnsembleWork work in works)
        {
            double ours = samples[(KnownServers.OurName, work.Name)].PerSecond;
            foreach ((string rival, double target) in new[] { (Plaintext, TimesPlaintext), (KnownServers.ApacheName, TimesApache) })
            {
                if (!samples.TryGetValue((rival, work.Name), out Samples? theirs))
                    continue;

                double ratio = ours / theirs.PerSecond;
                outcomes.Add(ratio >= target);
                table.Add(
                    work.Name, Table.Number(ours), rival == Plaintext ? rival : $"{rival} with TLS", Table.Number(theirs.PerSecond),
                    Table.Ratio(ratio), FormattableString.Invariant($"≥ {target}x"), outcomes[^1] ? "yes" : "NO");
            }
        }

        table.Show();
        Console.WriteLine(BarTable.Outcome(outcomes.Count(static isMet => !isMet), outcomes.Count));
        if (writesPage)
            BenchmarkPage.Replace("quorum-tls", $"Medians of {settings.Runs} runs of {settings.Duration.TotalSeconds:0.##} s.", table);
        return !outcomes.Contains(false);
    }

    private static Dictionary<(string Ensemble, string Work), Samples> Measure(EnsembleSettings settings, EnsembleWork[] works)
    {
        DirectoryInfo stores = Directory.CreateTempSubdirectory("coordination-bench-tls-");
        List<(string Name, EnsembleProcesses Servers)> ensembles = [];
        Dictionary<(string Ensemble, string Work), Samples> samples = [];
        try
        {
            string[] tls = WriteStores(stores.FullName);
            ensembles.Add((KnownServers.OurName, KnownServers.OurEnsemble(tls)));
            ensembles.Add((Plaintext, KnownServers.OurEnsemble()));
            if (KnownServers.ApacheIsInstalled && !settings.OnlyOurs)
                ensembles.Add((KnownServers.ApacheName, KnownServers.ApacheEnsemble(tls)));
            foreach ((string name, EnsembleProcesses servers) in ensembles)
            {
                servers.AwaitAll();
                foreach (EnsembleWork work in works)
                {
                    work.Drive(servers, settings.WarmUp);
                    samples[(name, work.Name)] = new Samples();
                }
            }

            for (int run = 1; run <= settings.Runs; run++)
            {
                Console.Error.WriteLine($"run {run} of {settings.Runs}");
                foreach (EnsembleWork work in works)
                    ensembles.ForEach(ensemble => samples[(ensemble.Name, work.Name)].Add(work.Drive(ensemble.Servers, settings.Duration)));

                // The order alternates, so that no ensemble always runs after the same one.
                ensembles.Reverse();
            }

            return samples;
        }
        finally
        {
            ensembles.ForEach(static ensemble => ensemble.Servers.Dispose());
            stores.Delete(recursive: true);
        }
    }

    /// <summary>Creates one self-signed certificate for all members.</summary>
    /// <returns>The lines for <c>zoo.cfg</c>.</returns>
    private static string[] WriteStores(string directory)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new("CN=member", key, HashAlgorithmName.SHA256);
        SubjectAlternativeNameBuilder names = new();
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        using X509Certificate2 certificate = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        (string keyStore, string trustStore) = (Path.Combine(directory, "member.p12"), Path.Combine(directory, "trust.pem"));
        string password = RandomNumberGenerator.GetHexString(16);
        File.WriteAllBytes(keyStore, certificate.Export(X509ContentType.Pkcs12, password));
        File.WriteAllText(trustStore, certificate.ExportCertificatePem() + "\n");
        return
        [
            "sslQuorum=true",
            $"ssl.quorum.keyStore.location={keyStore}",
            $"ssl.quorum.keyStore.password={password}",
            $"ssl.quorum.trustStore.location={trustStore}",
        ];
    }
}
