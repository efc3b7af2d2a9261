using Coordination.Protocol;
using Coordination.Server.Diagnostics;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Server.Tests.Diagnostics;

public sealed class ActivityLogTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Writes_and_the_servers_start_and_stop_are_audited()
    {
        CoordinationServerOptions options = TestServer.Options(_directory.Path);
        options.AuditEnabled = true;
        TestServer server = await TestServer.StartAsync(options);
        await using (server)
        {
            using RawClient client = await server.ConnectAsync();
            await client.CallAsync(OpCode.Auth, new AuthPacket(0, "digest", "alice:secret"u8.ToArray()));
            await client.CreateAsync("/a", []);
            await client.CreateAsync("/a", []);
        }

        Assert.Equal(
            ["810 serverStart success", "810 create success", "811 create failure", "810 serverStop invoked"],
            server.Log.Where(static line => line.Contains("\toperation=", StringComparison.Ordinal))
                .Select(static line => $"{line[..3]} {line.Split("\toperation=")[1].Split('\t')[0]} {line.Split("result=")[1].Trim()}"));
    }

    [Fact]
    public async Task A_failed_start_is_audited()
    {
        await using TestServer owner = await TestServer.StartAsync(TestServer.Options(_directory.Path));
        CoordinationServerOptions options = TestServer.Options(_directory.Path);
        options.AuditEnabled = true;
        using var log = new FakeLoggerProvider();
        using ILoggerFactory loggers = LoggerFactory.Create(logging => logging.AddProvider(log));

        await Assert.ThrowsAnyAsync<Exception>(
            () => Server.Hosting.ServerHost.StartAsync(options, new() { Loggers = loggers }, TestContext.Current.CancellationToken));

        Assert.Single(log.Lines(), static line => line.Contains("operation=serverStart\tresult=failure", StringComparison.Ordinal));
    }

    [Fact]
    public void Warning_is_logged_if_the_log_level_would_discard_audit_entries()
    {
        using var log = new FakeLoggerProvider();
        using ILoggerFactory loggers = LoggerFactory.Create(logging => logging.AddProvider(log).SetMinimumLevel(LogLevel.Warning));
        AuditLog.Open(new CoordinationServerOptions { AuditEnabled = true }, loggers);
        Assert.StartsWith("812 ", Assert.Single(log.Lines()), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Every_ended_session_is_logged_once_with_its_reason()
    {
        List<string> expected = [];
        CoordinationServerOptions options = TestServer.Options(_directory.Path);
        options.ForceSync = false;
        TestServer server = await TestServer.StartAsync(options);
        await using (server)
        {
            for (int i = 0; i < 12; i++)
            {
                using RawClient expiring = await server.ConnectAsync();
                int port = expiring.LocalEndPoint.Port;
                await server.Host.CallAsync((replica, _) => replica.ExpireSession(expiring.Session.SessionId));
                expected.Add($"301 Session 0x{expiring.Session.SessionId:x} expired: expired on request; "
                    + $"last seen on this server: 127.0.0.1:{port} ");
            }

            using RawClient closing = await server.ConnectAsync();
            string address = $"127.0.0.1:{closing.LocalEndPoint.Port}";
            expected.Add($"800 Session 0x{closing.Session.SessionId:x} closed: requested by its client at {address} ");
            await closing.CallAsync(OpCode.CloseSession, default(EmptyRecord));
        }

        Assert.Equal(expected, server.Log.Where(static line => line.Contains(" Session 0x", StringComparison.Ordinal)));
    }
}
