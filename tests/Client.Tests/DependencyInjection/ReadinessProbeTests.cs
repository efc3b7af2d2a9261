using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Client.Tests;

/// <summary>Plain <c>AddHealthCheck()</c> keeps the replicas ready in an outage, and stops a deployment whose credentials are wrong.</summary>
public sealed class ReadinessProbeTests : IAsyncDisposable
{
    private static readonly TimeSpan BriefWait = TimeSpan.FromMilliseconds(250);

    private readonly ObservedTimeProvider _clock = new();
    private readonly TempDirectory _files = new();
    private ServiceProvider? _services;

    private CoordinationClient Client => (CoordinationClient)_services!.GetRequiredService<ICoordinationClient>();

    public async ValueTask DisposeAsync()
    {
        if (_services is not null)
            await _services.DisposeAsync();
        _files.Dispose();
    }

    [Theory]
    [InlineData(null, HealthStatus.Degraded)]
    [InlineData(HealthStatus.Unhealthy, HealthStatus.Unhealthy)]
    public async Task A_start_without_a_server_is_reported_within_three_seconds(HealthStatus? failureStatus, HealthStatus expected)
    {
        await using var silent = new ScriptedServer();
        Register(silent.ConnectionString, failureStatus);

        Task<HealthStatus> checking = CheckAsync();
        await _clock.WaitForTimerAsync(new CoordinationOptions().ConnectTimeout);
        _clock.Advance(TimeSpan.FromSeconds(3));

        Assert.Equal(expected, await checking);
    }

    [Theory]
    [InlineData(null, HealthStatus.Degraded)]
    [InlineData(HealthStatus.Unhealthy, HealthStatus.Unhealthy)]
    public async Task An_outage_that_outlasts_the_session_is_degraded(HealthStatus? failureStatus, HealthStatus expected)
    {
        await using EmbeddedServer server = await StartServerAsync(static _ => { });
        await using EmbeddedLink link = server.OpenLink();
        Register(link.ConnectionString, failureStatus);
        Assert.Equal(HealthStatus.Healthy, await CheckAsync());

        await link.RefuseAsync();
        await _clock.AdvanceUntilAsync(TimeSpan.FromSeconds(10), () => Client.State == SessionState.Lost, "the session is lost");

        Assert.Equal(expected, await CheckAsync());
    }

    [Fact]
    public async Task A_reconnect_does_not_extend_the_check_beyond_three_seconds()
    {
        await using var server = new ScriptedServer();
        Register(server.ConnectionString, configure: static options => options.QuorumConfirmationAge = TimeSpan.Zero);
        Task<HealthStatus> checking = CheckAsync();
        using (ScriptedServer.Peer first = await server.AcceptSessionAsync())
        {
            await first.ReadRequestAsync();
            _clock.Advance(TimeSpan.FromSeconds(1.5));
        }

        using ScriptedServer.Peer second = await server.AcceptSessionAsync();
        await Eventually.HoldsAsync(() => Client.State == SessionState.Connected, () => $"The client is {Client.State}.");
        _clock.Advance(TimeSpan.FromSeconds(1.5));

        Assert.Equal(HealthStatus.Degraded, await checking);
    }

    [Theory]
    [InlineData("secret", null, HealthStatus.Healthy)]
    [InlineData("wrong", null, HealthStatus.Unhealthy)]
    [InlineData("wrong", HealthStatus.Degraded, HealthStatus.Degraded)]
    [InlineData(null, null, HealthStatus.Unhealthy)]
    public async Task A_password_that_is_refused_at_the_start_is_unhealthy(string? password, HealthStatus? failureStatus, HealthStatus expected)
    {
        await using EmbeddedServer server = await StartServerAsync(static options =>
            (options.Security.SaslUsers["orders"], options.Security.RequireSasl) = ("secret", true));
        Register(server.ConnectionString, failureStatus, options =>
            options.Sasl = password is null ? new() : new() { Mechanism = SaslMechanism.DigestMd5, UserName = "orders", Password = password });

        // This server creates a session for a client without SASL, and rejects its first request.
        if (password is null)
        {
            await Assert.ThrowsAsync<AuthenticationFailedException>(async () => await Client.ExistsAsync("/", Cancellation));
            await Eventually.HoldsAsync(() => Client.State == SessionState.Closed, () => $"The client is {Client.State}.");
        }

        Assert.Equal(expected, await CheckAsync());
        Assert.Equal(expected, await CheckAsync());
    }

    [Fact]
    public async Task A_refusal_after_a_working_connection_is_degraded_because_it_reaches_every_replica()
    {
        await using var server = new ScriptedServer();
        Register(server.ConnectionString);
        Task<HealthStatus> checking = CheckAsync();
        using (await server.AcceptSessionAsync())
            Assert.Equal(HealthStatus.Healthy, await checking);
        using ScriptedServer.Peer second = await server.AcceptSessionAsync();

        Task<ZnodeStat?> reading = Client.ExistsAsync("/", Cancellation).AsTask();
        await second.ReplyAsync((await second.ReadRequestAsync()).Header.Xid, ErrorCode.SessionClosedRequireAuth);
        await Assert.ThrowsAsync<AuthenticationFailedException>(() => reading);
        await Eventually.HoldsAsync(() => Client.State == SessionState.Closed, () => $"The client is {Client.State}.");

        Assert.Equal(HealthStatus.Degraded, await CheckAsync());
    }

    [Fact]
    public async Task A_certificate_that_is_refused_at_the_start_is_unhealthy_only_while_the_server_is_up()
    {
        using TestAuthority authority = new(), stranger = new("CN=Stranger");
        await using EmbeddedServer server = await StartServerAsync(options =>
        {
            options.Tls.OnClientPort = true;
            options.Tls.Certificate = authority.Issue("CN=localhost", use: TestAuthority.ServerUse);
            options.Tls.TrustedRoots.Add(authority.Root);
        });
        await using EmbeddedLink link = server.OpenLink();
        await ConnectUntilDroppedAsync(link.ConnectionString, authority, stranger);

        Assert.Equal(HealthStatus.Unhealthy, await CheckBrieflyAsync());

        await link.RefuseAsync();
        Assert.Equal(HealthStatus.Degraded, await CheckBrieflyAsync());
    }

    [Fact]
    public async Task A_member_without_a_quorum_is_not_mistaken_for_one_that_refuses_the_certificate()
    {
        using var authority = new TestAuthority();
        using X509Certificate2 certificate = authority.Issue("CN=localhost", use: TestAuthority.ServerUse);
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        using var stop = new CancellationTokenSource();
        listener.Start();
        Task serving = ServeWithoutQuorumAsync(listener, certificate, stop.Token);
        await ConnectUntilDroppedAsync($"{listener.LocalEndpoint}", authority, authority);

        Assert.Equal(HealthStatus.Degraded, await CheckBrieflyAsync());

        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => serving);
    }

    [Theory]
    [InlineData(null, HealthStatus.Degraded)]
    [InlineData(HealthStatus.Unhealthy, HealthStatus.Unhealthy)]
    public void An_explicit_status_replaces_the_check_that_AddCoordinationClient_adds(HealthStatus? failureStatus, HealthStatus expected)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration["ConnectionStrings:zk"] = "127.0.0.1:1";
        builder.AddCoordinationClient("zk").AddHealthCheck(failureStatus: failureStatus, tags: ["ready"]).AddHealthCheck();
        using IHost host = builder.Build();

        HealthCheckRegistration check = Assert.Single(host.Services.GetRequiredService<IOptions<HealthCheckServiceOptions>>().Value.Registrations);

        Assert.Equal((expected, "ready"), (check.FailureStatus, string.Concat(check.Tags)));
    }

    private static ValueTask<EmbeddedServer> StartServerAsync(Action<CoordinationServerOptions> configure) =>
        EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider(), Configure = configure }, Cancellation);

    /// <summary>Closes each connection that asks for a session, and answers <c>srvr</c>.</summary>
    private static async Task ServeWithoutQuorumAsync(TcpListener listener, X509Certificate2 certificate, CancellationToken stop)
    {
        SslServerAuthenticationOptions options = new() { ServerCertificateContext = SslStreamCertificateContext.Create(certificate, null, offline: true) };
        while (true)
            _ = ServeAsync(await listener.AcceptSocketAsync(stop));

        async Task ServeAsync(Socket socket)
        {
            byte[] word = new byte[4];
            await using var tls = new SslStream(new NetworkStream(socket, ownsSocket: true));
            try
            {
                await tls.AuthenticateAsServerAsync(options, stop);
                await tls.ReadExactlyAsync(word, stop);
                if (word.AsSpan().SequenceEqual("srvr"u8))
                    await tls.WriteAsync("This ZooKeeper instance is not currently serving requests\n"u8.ToArray(), stop);
            }
            catch (Exception e) when (e is IOException or AuthenticationException)
            {
                // The client's other probes speak no TLS.
            }
        }
    }

    private async Task ConnectUntilDroppedAsync(string address, TestAuthority trusted, TestAuthority issuer)
    {
        using (X509Certificate2 own = issuer.Issue("CN=orders", use: TestAuthority.ClientUse))
            TestAuthority.WritePem(_files.Combine("orders.pem"), own);
        await File.WriteAllTextAsync(_files.Combine("ca.pem"), trusted.Root.ExportCertificatePem(), Cancellation);
        Register(address, configure: options =>
            options.Tls = new() { Enabled = true, CertificateFile = _files.Combine("orders.pem"), AuthoritiesFile = _files.Combine("ca.pem") });
        _ = Client.ConnectAsync(Cancellation).AsTask();
        await Eventually.HoldsAsync(
            () => Client.Attempts.Contains("may be revoked", StringComparison.Ordinal), () => $"The problem is '{Client.Attempts}'.");
    }

    private void Register(string address, HealthStatus? failureStatus = null, Action<CoordinationOptions>? configure = null) =>
        _services = new ServiceCollection().AddLogging()
            .AddCoordination(options =>
            {
                options.ConnectionString = address;
                configure?.Invoke(options);
            })
            .UseTestClock(_clock).AddHealthCheck(failureStatus: failureStatus).Services.BuildServiceProvider();

    private async Task<HealthStatus> CheckAsync() =>
        (await _services!.GetRequiredService<HealthCheckService>().CheckHealthAsync(Cancellation).WaitAsync(Hang.Limit, Cancellation)).Status;

    /// <summary>After a failed attempt to connect, the check waits only briefly for another.</summary>
    private async Task<HealthStatus> CheckBrieflyAsync()
    {
        Task<HealthStatus> checking = CheckAsync();
        await _clock.AdvanceToTimerAsync(BriefWait);
        return await checking;
    }
}
