using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Server.Tests.Memory;

/// <summary>Owns many clients whose sessions outlast a test without pings, and the certificates that they and their servers use.</summary>
internal sealed class ClientFleet(int? receiveBuffer = null) : IDisposable
{
    private const int MaxClients = 18_000;
    private const int SessionTimeout = 600_000;

    private readonly TempDirectory _directory = new();
    private readonly TestAuthority _authority = new();
    private readonly ConcurrentBag<RawClient> _clients = [];
    private SslClientAuthenticationOptions? _tls;

    public bool UsesTls => _tls is not null;

    public void Dispose()
    {
        foreach (RawClient client in _clients)
            client.Dispose();
        _authority.Dispose();
        _directory.Dispose();
    }

    /// <summary>Opens sessions until the member rejects one, or until the process would run out of file descriptors.</summary>
    public async Task<List<RawClient>> ConnectAllAsync(MemberProcess member, IPAddress host)
    {
        List<RawClient> admitted = [];
        try
        {
            while (admitted.Count < MaxClients)
                admitted.Add(await ConnectAsync(member, host));
        }
        catch (IOException)
        {
            await member.Process.WaitForTextAsync("[944]", Hang.Limit, Cancellation);
        }

        return admitted;
    }

    /// <summary>Returns the settings of the servers.</summary>
    public Dictionary<string, string> Configure(bool usesTls)
    {
        Dictionary<string, string> settings = new() { ["maxSessionTimeout"] = $"{SessionTimeout}", ["snapSizeLimitInKb"] = "50000" };
        if (!usesTls)
            return settings;

        X509Certificate2 certificate = _authority.Issue("CN=member");
        TestAuthority.WritePem(_directory.Combine("member.pem"), certificate);
        File.WriteAllText(_directory.Combine("trust.pem"), _authority.Root.ExportCertificatePem());
        settings["sslQuorum"] = settings["client.portUnification"] = "true";
        settings["ssl.keyStore.location"] = settings["ssl.quorum.keyStore.location"] = _directory.Combine("member.pem");
        settings["ssl.trustStore.location"] = settings["ssl.quorum.trustStore.location"] = _directory.Combine("trust.pem");
        _tls = new()
        {
            TargetHost = "localhost",
            ClientCertificateContext = SslStreamCertificateContext.Create(certificate, null, offline: true),
            CertificateChainPolicy = new()
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                CustomTrustStore = { _authority.Root },
                RevocationMode = X509RevocationMode.NoCheck,
            },
        };
        return settings;
    }

    public async Task<RawClient> DialAsync(MemberProcess member, IPAddress host)
    {
        RawClient client = await RawClient.DialAsync(member.Endpoint, receiveBuffer, from: host);
        _clients.Add(client);
        return client;
    }

    public async Task<RawClient> ConnectAsync(MemberProcess member, IPAddress host, ConnectResponse? session = null)
    {
        RawClient client = await DialAsync(member, host);
        if (_tls is not null)
            await client.BeginTlsAsync(_tls);
        await client.HandshakeAsync(new ConnectRequest(0, 0, SessionTimeout, session?.SessionId ?? 0, session?.Password ?? new byte[16], false));
        return client;
    }
}
