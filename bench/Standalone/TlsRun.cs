using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Coordination.Bench.Load;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Standalone;

/// <summary>Compares Coordination's throughput over TLS with its throughput without TLS, and with Apache's over TLS.</summary>
internal sealed class TlsRun : IDisposable
{
    private const double TimesApache = 3;
    private readonly DirectoryInfo _stores = Directory.CreateTempSubdirectory("coordination-bench-tls-");
    private readonly string _password = RandomNumberGenerator.GetHexString(16);
    private readonly X509Certificate2 _certificate;
    private readonly int _runs;
    private readonly TimeSpan _duration;
    private readonly TimeSpan? _apacheWarmUp;
    private readonly bool _writesPage;

    /// <summary>Creates one self-signed certificate for all servers.</summary>
    public TlsRun(StandaloneSettings settings, bool writesPage)
    {
        (_runs, _duration, _apacheWarmUp, _writesPage) = (settings.Runs, settings.Duration, settings.ApacheWarmUp, writesPage);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new("CN=member", key, HashAlgorithmName.SHA256);
        SubjectAlternativeNameBuilder names = new();
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        _certificate = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        File.WriteAllBytes($"{_stores.FullName}/member.p12", _certificate.Export(X509ContentType.Pkcs12, _password));
        File.WriteAllText($"{_stores.FullName}/trust.pem", _certificate.ExportCertificatePem() + "\n");
    }

    /// <summary>Measures TLS between clients and a standalone server.</summary>
    public void ToClients()
    {
        string[] Settings(int port) =>
        [
            $"secureClientPort={port}", "secureClientPortAddress=127.0.0.1", "ssl.clientAuth=none",
            "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory", .. Stores("ssl"),
        ];

        var options = new SslClientAuthenticationOptions
        {
            TargetHost = "127.0.0.1",
            CertificateChainPolicy = new()
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                CustomTrustStore = { _certificate },
                RevocationMode = X509RevocationMode.NoCheck,
            },
        };
        LoadTarget Secure(ServerProcess server, int port) => new(server.EndPoint, server.Id) { Tls = (new(IPAddress.Loopback, port), options) };

        (int ownPort, int apachePort) = (ServerProcess.FreePort(), ServerProcess.FreePort());
        using ServerProcess own = KnownServers.Coordination(KnownServers.CoordinationName, Settings(ownPort));
        using ServerProcess apache = KnownServers.Apache(Settings(apachePort));
        Compare(
            [new(Workload.Get, 10, 10, 100), new(Workload.Get, 1, 1, 100), new(Workload.Set, 10, 10, 100)],
            Secure(own, ownPort), new(own.EndPoint, own.Id), Secure(apache, apachePort));
    }

    public void Dispose()
    {
        _certificate.Dispose();
        _stores.Delete(recursive: true);
    }

    private string[] Stores(string prefix) =>
    [
        $"{prefix}.keyStore.location={_stores.FullName}/member.p12",
        $"{prefix}.keyStore.password={_password}",
        $"{prefix}.trustStore.location={_stores.FullName}/trust.pem",
    ];

    private void Compare(Cell[] cells, LoadTarget withTls, LoadTarget withoutTls, LoadTarget apacheWithTls)
    {
        LoadTarget[] targets = [withTls, withoutTls, apacheWithTls];
        var table = new Table(
            "Operations per second (medians)", "Workload", "With TLS", "Without TLS", "Ratio to plain text",
            "Apache with TLS", "Ratio to Apache with TLS", "Generator CPU", Table.MetColumn)
        {
            ConsoleOnly = ["With TLS", "Without TLS", "Apache with TLS", "Generator CPU"],
        };
        foreach (Cell cell in cells)
        {
            string name = $"{cell.Workload.ToString().ToLowerInvariant()} {cell.Sessions}x{cell.Pipeline}";
            if (_apacheWarmUp is { } least)
                WarmUp.Run($"{KnownServers.ApacheName}, {name}", least, step => new LoadDriver(apacheWithTls).Drive(cell, step));
            Samples[] samples = Samples.Alternate(_runs, 4 * _duration, _duration, [.. targets.Select(Func<TimeSpan, Sample> (target) =>
                duration => new LoadDriver(target).Drive(cell, duration))]);
            (double secure, double plain, double apache) = (samples[0].PerSecond, samples[1].PerSecond, samples[2].PerSecond);
            bool isMet = cell.Workload != Workload.Get || secure / apache >= TimesApache;
            table.Add(
                name, Table.Number(secure), Table.Number(plain),
                Table.Ratio(secure / plain), Table.Number(apache), Table.Ratio(secure / apache), Table.Percent(samples[0].GeneratorLoad),
                isMet ? "yes" : "NO");
        }

        table.Show();
        if (_writesPage)
            BenchmarkPage.Replace("client-tls", $"Medians of {_runs} runs of {_duration.TotalSeconds:0.##} s.\n{WarmUp.ApacheNote}", table);
    }
}
