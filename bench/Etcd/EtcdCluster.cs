using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Coordination.Bench.Load;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Etcd;

/// <summary>A cluster of Debian's etcd on loopback, with the default settings except for the log level.</summary>
internal sealed class EtcdCluster : IDisposable
{
    private static readonly GrpcRequest Status = new("/etcdserverpb.Maintenance/Status", []);

    private static readonly string[] TlsFlags = ["cert-file=member.pem", "key-file=member.pem", "trusted-ca-file=ca.pem", "client-cert-auth"];

    private readonly X509Certificate2 _certificate = CreateCertificate();
    private readonly string[] _tlsAddresses;

    /// <summary>Starts the members without waiting for them.</summary>
    /// <param name="usesTls">Whether the members use TLS with each other, and have a second client port with TLS.</param>
    public EtcdCluster(int size, bool usesTls = false, FsyncDelay? fsyncDelay = null)
    {
        int[] ports = ServerProcess.FreePorts(2 * size);
        _tlsAddresses = [.. ServerProcess.FreePorts(size).Select(static port => $"https://127.0.0.1:{port}")];
        string Peer(int i) => $"{(usesTls ? "https" : "http")}://127.0.0.1:{ports[size + i]}";
        string Clients(int i) => $"http://127.0.0.1:{ports[i]}{(usesTls ? $",{_tlsAddresses[i]}" : "")}";
        string members = string.Join(',', Enumerable.Range(0, size).Select(i => $"m{i}={Peer(i)}"));
        string[] tls = usesTls ? [.. TlsFlags.SelectMany(static flag => new[] { $"--{flag}", $"--peer-{flag}" })] : [];
        string[] Flags(int i) =>
        [
            $"--name=m{i}", "--data-dir=data", "--logger=zap", "--log-level=error", $"--initial-cluster={members}",
            $"--listen-client-urls={Clients(i)}", $"--advertise-client-urls={Clients(i)}",
            $"--listen-peer-urls={Peer(i)}", $"--initial-advertise-peer-urls={Peer(i)}", .. tls,
        ];
        Servers = [.. Enumerable.Range(0, size).Select(i =>
            ServerProcess.Launch("etcd", CreateDirectory(), ports[i], _ => FsyncDelay.Add(new("etcd", Flags(i)), fsyncDelay)))];
    }

    public IReadOnlyList<ServerProcess> Servers { get; }

    public LoadTarget Target => new([.. Servers.Select(static server => server.EndPoint)], [.. Servers.Select(static server => server.Id)]);

    public string Version => Encoding.UTF8.GetString(Protobuf.Read(GrpcClients.Call(Leader().EndPoint, Status), 2).Bytes);

    /// <summary>Waits until all members report the same leader, and returns that leader.</summary>
    public ServerProcess Leader()
    {
        ServerProcess? leader = null;
        return SpinWait.SpinUntil(() => (leader = FindLeader()) is not null, TimeSpan.FromMinutes(1))
            ? leader!
            : throw new TimeoutException($"etcd elected no leader: {string.Join('\n', Servers[0].Output())}");
    }

    /// <summary>Creates a client of a follower's TLS port.</summary>
    public EtcdLockClient Connect() => new(new(_tlsAddresses[Leader() == Servers[0] ? 1 : 0]), _certificate);

    public void Dispose()
    {
        // Kill the members, because a graceful stop would wait for a leadership transfer.
        foreach (ServerProcess server in Servers)
        {
            server.Kill();
            server.Dispose();
        }

        _certificate.Dispose();
    }

    /// <summary>Creates one certificate for the members and the client, which is also its own authority.</summary>
    private static X509Certificate2 CreateCertificate()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        var request = new CertificateRequest("CN=etcd", key, HashAlgorithmName.SHA256) { CertificateExtensions = { names.Build() } };
        return request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
    }

    private string CreateDirectory()
    {
        string directory = Directory.CreateTempSubdirectory("coordination-bench-etcd-").FullName;
        using ECDsa key = _certificate.GetECDsaPrivateKey()!;
        File.WriteAllText(Path.Combine(directory, "ca.pem"), _certificate.ExportCertificatePem());
        File.WriteAllLines(Path.Combine(directory, "member.pem"), [_certificate.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem()]);
        return directory;
    }

    private ServerProcess? FindLeader()
    {
        try
        {
            byte[][] statuses = [.. Servers.Select(static server => GrpcClients.Call(server.EndPoint, Status))];
            long[] leaders = [.. statuses.Select(static status => Protobuf.Read(status, 4).Value).Distinct()];
            int index = Array.FindIndex(statuses, status => Protobuf.Read(Protobuf.Read(status, 1).Bytes, 2).Value == leaders[0]);
            return leaders.Length == 1 && index >= 0 ? Servers[index] : null;
        }
        catch (IOException)
        {
            // A member is still starting.
            return null;
        }
    }
}
