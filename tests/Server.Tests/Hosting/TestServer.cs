using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Hosting;
using Coordination.Server.Network;
using Coordination.Server.Storage;
using Coordination.Testing;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests.Hosting;

/// <summary>An in-process server with a replaceable disk and clock, and a captured log.</summary>
internal sealed class TestServer : IAsyncDisposable
{
    private readonly FakeLoggerProvider _logger = new();
    private SslClientAuthenticationOptions? _tls;

    private TestServer(ServerHost host) => Host = host;

    public ServerHost Host { get; private set; }

    /// <summary>The server's default clock. No timeout fires until the test advances it.</summary>
    public FakeTimeProvider Time { get; } = new();

    public IPEndPoint Endpoint => Host.Endpoint;

    public IReadOnlyCollection<string> Log => _logger.Lines();

    public static CoordinationServerOptions Options(string directory, TransportKind? transport = null) => new()
    {
        DataDirectory = directory,
        Port = 0,
        TickTime = TimeSpan.FromMilliseconds(200),
        MaxSessionTimeout = TimeSpan.FromMinutes(1),
        LogPreallocation = 64 << 10,
        Transport = transport ?? TransportDefault.Kind,
    };

    /// <param name="tls">Whether the server has only a TLS port, which <see cref="DialAsync"/> and <see cref="ConnectAsync"/> then use.</param>
    public static async Task<TestServer> StartAsync(
        CoordinationServerOptions options, IDisk? disk = null, TimeProvider? time = null, bool tls = false)
    {
        TestServer server = new(null!) { _tls = tls ? RequireTls(options) : null };
        time ??= server.Time;
        using ILoggerFactory loggers = LoggerFactory.Create(logging => logging.AddProvider(server._logger));
        ServerEnvironment environment = new()
        {
            Loggers = loggers,
            Disk = disk ?? PhysicalDisk.Instance,
            Time = time,
            UsesManualTime = time is FakeTimeProvider,
        };
        server.Host = await ServerHost.StartAsync(options, environment, TestContext.Current.CancellationToken);
        return server;
    }

    /// <summary>Connects without opening a session.</summary>
    public async Task<RawClient> DialAsync(int? receiveBuffer = null)
    {
        RawClient client = await RawClient.DialAsync(Endpoint, receiveBuffer);
        if (_tls is not null)
            await client.BeginTlsAsync(_tls);
        return client;
    }

    public async Task<RawClient> ConnectAsync(int timeoutMilliseconds = 30_000)
    {
        RawClient client = await DialAsync();
        await client.HandshakeAsync(new ConnectRequest(0, 0, timeoutMilliseconds, 0, new byte[16], false));
        return client;
    }

    /// <summary>Stops the server, and fails the test with the server's log if the replica faulted unexpectedly.</summary>
    public async ValueTask DisposeAsync()
    {
        bool hasFailed = Host.Faulted.IsCompleted;
        await Host.DisposeAsync();
        Assert.False(hasFailed && !ExpectsFault, string.Join('\n', Log));
    }

    /// <summary>Whether the test makes the replica fault on purpose.</summary>
    public bool ExpectsFault { get; set; }

    private static SslClientAuthenticationOptions RequireTls(CoordinationServerOptions options)
    {
        using TestAuthority authority = new();
        (options.PlainPort, options.Tls.Port, options.Tls.ClientCertificates) = (false, 0, ClientCertificates.None);
        options.Tls.Certificate = authority.Issue("CN=server", use: TestAuthority.ServerUse);
        return new()
        {
            TargetHost = "localhost",
            CertificateChainPolicy = new X509ChainPolicy
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                CustomTrustStore = { new X509Certificate2(authority.Root) },
                RevocationMode = X509RevocationMode.NoCheck,
            },
        };
    }
}

internal static class RawRequests
{
    public static Task<RawReply> CreateAsync(this RawClient client, string path, byte[] data, CreateMode mode = CreateMode.Persistent) =>
        client.CallAsync(OpCode.Create, Create(path, data, mode));

    public static CreateRequest Create(string path, byte[] data, CreateMode mode = CreateMode.Persistent) =>
        new(path, data, Acl.Open, mode);

    public static async Task<byte[]?> ReadAsync(this RawClient client, string path)
    {
        RawReply reply = await client.CallAsync(OpCode.GetData, new GetDataRequest(path, false));
        return reply.Header.Error == ErrorCode.Ok ? reply.As<GetDataResponse>().Data : null;
    }

    /// <summary>Asserts that a new session can write and read.</summary>
    public static async Task AssertServesNewClientAsync(this TestServer server)
    {
        using RawClient other = await server.ConnectAsync();
        string path = $"/alive-{Guid.NewGuid():n}";
        Assert.Equal(ErrorCode.Ok, (await other.CreateAsync(path, [1])).Header.Error);
        Assert.Equal([1], await other.ReadAsync(path));
    }
}
