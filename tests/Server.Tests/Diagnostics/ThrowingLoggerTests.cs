using System.Net;
using System.Net.Sockets;
using Coordination.Server.Hosting;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Tests.Diagnostics;

public sealed class ThrowingLoggerTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Logger_exception_stops_the_replica_but_not_the_process(bool throughTls)
    {
        if (!throughTls)
            LinuxOnly.Require();
        using TestAuthority authority = new();
        CoordinationServerOptions options = TestServer.Options(_directory.Combine("data"));
        options.MaxConnectionsPerAddress = 1;

        // A warning about a slow fsync would stop the server before the first session is open.
        options.SlowSyncThreshold = TimeSpan.FromHours(1);
        if (throughTls)
        {
            options.Tls.Port = 0;
            options.Tls.Certificate = authority.Issue("CN=server", use: TestAuthority.ServerUse);

            // Only a port without client certificates refuses a connection in its accept loop, before the handshake.
            options.Tls.ClientCertificates = ClientCertificates.None;
        }

        await using ServerHost host = await StartAsync(options, new ThrowingLogger());
        using (RawClient first = await RawClient.ConnectAsync(host.Endpoint, 30_000))
        using (TcpClient second = new())
        {
            await DialAsync(second, throughTls ? host.SecureEndpoint! : host.Endpoint);
            Exception reason = await host.Faulted.WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);
            Assert.Contains(ThrowingLogger.FailureMessage, reason.ToString(), StringComparison.Ordinal);
            Assert.Null(await first.ReadFrameAsync());
        }

        await host.StopAsync(CancellationToken.None).WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);
        await using TestServer next = await TestServer.StartAsync(TestServer.Options(_directory.Combine("data")));
        await next.AssertServesNewClientAsync();
    }

    private static async Task DialAsync(TcpClient client, IPEndPoint endpoint)
    {
        try
        {
            await client.ConnectAsync(endpoint, TestContext.Current.CancellationToken);
        }
        catch (SocketException)
        {
            // The server rejected the connection before the connect completed.
        }
    }

    private static Task<ServerHost> StartAsync(CoordinationServerOptions options, ThrowingLogger logger) =>
        ServerHost.StartAsync(options, new ServerEnvironment { Loggers = logger }, TestContext.Current.CancellationToken);

    /// <summary>Throws on warnings and errors.</summary>
    private sealed class ThrowingLogger : ILoggerFactory, ILogger
    {
        public const string FailureMessage = "the host's logger is broken";

        public ILogger CreateLogger(string categoryName) => this;

        public void AddProvider(ILoggerProvider provider)
        {
        }

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (logLevel >= LogLevel.Warning)
                throw new InvalidOperationException(FailureMessage);
        }

        public void Dispose()
        {
        }
    }
}
