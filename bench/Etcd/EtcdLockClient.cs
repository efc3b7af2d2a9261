using System.Buffers.Binary;
using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using static Coordination.Bench.Etcd.Protobuf;

namespace Coordination.Bench.Etcd;

/// <summary>
/// One application's client of etcd, over .NET's HTTP/2 with TLS. Its locks share one lease, as the SDK's locks share one session. A lock costs
/// one transaction and one delete, like the Go client's <c>concurrency.Mutex</c>. The field numbers come from etcd's rpc.proto.
/// </summary>
internal sealed class EtcdLockClient(Uri member, X509Certificate2 certificate) : IDisposable
{
    private const int PrefixSize = 5;
    private const int LeaseSeconds = 86_400;

    private readonly HttpClient _http = new(new SocketsHttpHandler
    {
        UseProxy = false,
        EnableMultipleHttp2Connections = true,
        SslOptions = new()
        {
            ClientCertificateContext = SslStreamCertificateContext.Create(certificate, null, offline: true),
            CertificateChainPolicy = new()
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                CustomTrustStore = { certificate },
                RevocationMode = X509RevocationMode.NoCheck,
            },
        },
    })
    {
        BaseAddress = member,
        DefaultRequestVersion = HttpVersion.Version20,
        DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
    };

    public async Task<long> GrantLeaseAsync() => Read(await CallAsync("Lease/LeaseGrant", Field(1, LeaseSeconds)), 2).Value;

    public Task PutAsync(string key, byte[] value) => CallAsync("KV/Put", [.. Field(1, key), .. Field(2, value)]);

    /// <summary>Takes and releases a lock that no other caller wants.</summary>
    public async Task HoldAsync(string name, long lease, TimeSpan hold)
    {
        string key = $"{name}/{lease:x}";
        byte[] isAbsent = [.. Field(2, 1), .. Field(3, key), .. Field(5, 0)];
        byte[] put = Field(2, [.. Field(1, key), .. Field(3, lease)]);
        byte[] readOldest = Field(1, [.. Field(1, $"{name}/"), .. Field(2, $"{name}0"), .. Field(3, 1), .. Field(5, 1), .. Field(6, 2)]);
        if (Read(await CallAsync("KV/Txn", [.. Field(1, isAbsent), .. Field(2, put), .. Field(2, readOldest)]), 2).Value == 0)
            throw new InvalidOperationException($"The lock {name} is already held.");

        await Task.Delay(hold);
        if (Read(await CallAsync("KV/DeleteRange", Field(1, key)), 2).Value == 0)
            throw new InvalidOperationException($"The lock {name} was lost.");
    }

    public void Dispose() => _http.Dispose();

    private async Task<byte[]> CallAsync(string method, byte[] message)
    {
        byte[] frame = [.. new byte[PrefixSize], .. message];
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(1), message.Length);
        using var content = new ByteArrayContent(frame) { Headers = { ContentType = new("application/grpc") } };
        using HttpResponseMessage response = await _http.PostAsync(new Uri($"etcdserverpb.{method}", UriKind.Relative), content);
        byte[] reply = await response.EnsureSuccessStatusCode().Content.ReadAsByteArrayAsync();

        // A failed call has no message, and its headers give the reason.
        return reply.Length >= PrefixSize ? reply[PrefixSize..] : throw new IOException($"{method} failed: {response.Headers}{response.TrailingHeaders}");
    }
}
