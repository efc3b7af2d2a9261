using System.Net;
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

    public static async Task<TestServer> StartAsync(CoordinationServerOptions options, IDisk? disk = null, TimeProvider? time = null)
    {
        TestServer server = new(null!);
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

    public Task<RawClient> ConnectAsync(int timeoutMilliseconds = 30_000) => RawClient.ConnectAsync(Endpoint, timeoutMilliseconds);

    /// <summary>Stops the server, and fails the test with the server's log if the replica faulted unexpectedly.</summary>
    public async ValueTask DisposeAsync()
    {
        bool hasFailed = Host.Faulted.IsCompleted;
        await Host.DisposeAsync();
        Assert.False(hasFailed && !ExpectsFault, string.Join('\n', Log));
    }

    /// <summary>Whether the test makes the replica fault on purpose.</summary>
    public bool ExpectsFault { get; set; }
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
