using System.Collections.Concurrent;
using System.Net.Security;
using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Recipes.Tests;

public sealed class CertificateRenewalTests : IAsyncLifetime
{
    private const string Switched = "Now using the renewed client certificate";
    private const string Kept = "keeps its current certificate";

    private readonly TempDirectory _files = new();
    private readonly TestAuthority _authority = new();
    private readonly TestAuthority _newAuthority = new("CN=New Root");
    private readonly ConcurrentQueue<X509Certificate2> _loaded = new();
    private readonly FakeLogger _log = new();
    private readonly ConcurrentQueue<SessionState> _states = new();
    private EmbeddedServer _server = null!;
    private EmbeddedLink _link = null!;
    private volatile string? _presented;
    private volatile SslStreamCertificateContext? _newServerCertificate;
    private Action? _onHandshake;

    private string Pem => _files.Combine("orders.pem");

    public async ValueTask InitializeAsync()
    {
        await File.WriteAllTextAsync(_files.Combine("ca.pem"), _authority.Root.ExportCertificatePem());
        _server = await EmbeddedServer.StartAsync(new()
        {
            TimeProvider = new FakeTimeProvider(),
            Configure = options =>
            {
                options.Security.SaslUsers["orders"] = "secret";
                options.Security.SuperSubject = "CN=admin";
                options.Tls.OnClientPort = true;
                options.Tls.Certificate = _authority.Issue("CN=localhost", use: TestAuthority.ServerUse);
                options.Tls.TrustedRoots.Add(_authority.Root);
                options.Tls.TrustedRoots.Add(_newAuthority.Root);
                options.Tls.ConfigureHandshake = tls => tls.ServerCertificateContext = _newServerCertificate ?? tls.ServerCertificateContext;
            },
        });
        _link = _server.OpenLink();
        Write(Pem);
    }

    public async ValueTask DisposeAsync()
    {
        await _link.DisposeAsync();
        await _server.DisposeAsync();
        _authority.Dispose();
        _newAuthority.Dispose();
        _files.Dispose();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Renewal_under_load_fails_no_request_and_keeps_the_session_its_locks_and_its_watches(bool usesSasl)
    {
        await using CoordinationClient client = await ConnectAsync(usesSasl: usesSasl);
        await using IDistributedLockHandle handle = await client.CreateLock("/lock").AcquireAsync();
        await client.CreateAsync("/counter");
        Task seen = client.ObserveTree("/tree").FirstAsync(static change => change.After is not null).ToTask();

        string renewed = Write(Pem);
        Task switched = LoggedAsync(Switched);
        int[] writes = await Task.WhenAll(Enumerable.Range(0, 16).Select(async _ =>
        {
            int count = 0;
            for (; !switched.IsCompleted; count++)
                await client.SetAsync("/counter", "x");
            return count;
        }));

        await switched;
        Assert.Equal(renewed, _presented);
        Assert.Equal(writes.Sum(), (await client.TryGetAsync("/counter"))!.Stat.Version);
        Assert.True(await handle.ConfirmAsync());
        await client.CreateAsync("/tree");
        await seen.WaitAsync(Hang.Limit);
        Assert.All(_states, static state => Assert.Equal(SessionState.Connected, state));
    }

    [Theory]
    [InlineData("half-written")]
    [InlineData("missing")]
    [InlineData("expired")]
    [InlineData("untrusted")]
    public async Task An_unusable_file_is_reported_and_the_last_accepted_certificate_still_reconnects(string defect)
    {
        await using CoordinationClient client = await ConnectAsync();
        (long session, string? accepted) = (client.Session.Id, _presented);
        using var stranger = new TestAuthority("CN=Stranger");
        if (defect == "half-written")
            Array.ForEach([Pem, _files.Combine("ca.pem")], static file => File.WriteAllText(file, File.ReadAllText(file)[..200]));
        else if (defect == "missing")
            File.Delete(Pem);
        else
            Write(Pem, defect == "untrusted" ? stranger : null, until: defect == "expired" ? -1 : 10);

        await LoggedAsync(Kept);
        Assert.Contains(Pem, Assert.Single(HealthProblem.Of(client)), StringComparison.Ordinal);
        Assert.DoesNotContain(SessionState.Suspended, _states);
        await _link.CutAsync();
        await client.ExistsAsync("/").AsTask().WaitAsync(Hang.Limit);

        Write(Pem);
        await LoggedAsync(Switched);
        Assert.NotEqual(accepted, _presented);
        Assert.Equal(session, client.Session.Id);
        await Eventually.HoldsAsync(() => HealthProblem.Of(client).Length == 0, () => "The client is still degraded.");
    }

    [Fact]
    public async Task A_revoked_client_names_its_certificate_and_resumes_its_session_with_a_replacement()
    {
        await using CoordinationClient client = await ConnectAsync();
        long session = client.Session.Id;
        using X509Certificate2 own = X509Certificate2.CreateFromPemFile(Pem);
        string key = Convert.ToHexStringLower(SHA256.HashData(own.PublicKey.ExportSubjectPublicKeyInfo()));
        Write(_files.Combine("admin.pem"), subject: "CN=admin");
        await using CoordinationClient admin = await ConnectAsync(_files.Combine("admin.pem"));

        await admin.CreateOrSetAsync($"/zookeeper/revoked/{key}", "");

        await Eventually.HoldsAsync(
            () => client.ConnectionProblem?.Contains($"revoked, expired or not trusted. In that case, replace {Pem}", StringComparison.Ordinal) == true,
            () => $"The problem is '{client.ConnectionProblem}'.");
        Write(Pem);
        await LoggedAsync(Switched);
        Assert.Equal(session, client.Session.Id);
    }

    [Fact]
    public async Task A_certificate_for_another_identity_is_used_only_for_the_next_session()
    {
        await using CoordinationClient client = await ConnectAsync();

        Write(Pem, subject: "CN=billing");

        await LoggedAsync("CN=billing");
        await _link.CutAsync();
        await LoggedAsync("resumed session");
        Assert.Contains(new("x509", "CN=orders"), await client.WhoAmIAsync());

        await _server.ExpireSessionAsync(client.Session.Id);
        await LoggedAsync(Switched);
        Assert.Contains(new("x509", "CN=billing"), await client.WhoAmIAsync());
    }

    [Fact]
    public async Task The_certificate_in_use_degrades_health_near_its_expiry_until_it_is_replaced()
    {
        var calendar = new Calendar { Ahead = TimeSpan.FromDays(7) };
        await using CoordinationClient client = await ConnectAsync(calendar: calendar);
        await client.ExistsAsync("/");
        Assert.Empty(HealthProblem.Of(client));

        foreach ((int days, string state) in ((int, string)[])[(9, "expires soon"), (11, "has expired")])
        {
            calendar.Ahead = TimeSpan.FromDays(days);
            await LoggedAsync(state);
            Assert.Contains(state, Assert.Single(HealthProblem.Of(client)), StringComparison.Ordinal);
        }

        Write(Pem, until: 25);
        await Eventually.HoldsAsync(() => HealthProblem.Of(client).Length == 0, () => "The client is still degraded.");
        Assert.Equal([70, 71], _log.Collector.GetSnapshot().Select(static record => record.Id.Id).Where(static id => id >= 70));
    }

    [Fact]
    public async Task A_running_client_moves_to_a_new_authority_and_disposes_its_keys_at_the_end()
    {
        await using CoordinationClient client = await ConnectAsync();
        long session = client.Session.Id;
        using X509Certificate2 server = _newAuthority.Issue("CN=localhost", use: TestAuthority.ServerUse);
        _newServerCertificate = SslStreamCertificateContext.Create(server, null, offline: true);

        await File.AppendAllTextAsync(_files.Combine("ca.pem"), "\n" + _newAuthority.Root.ExportCertificatePem());
        string renewed = Write(Pem, _newAuthority);

        await LoggedAsync(Switched);
        Assert.Equal((session, renewed), (client.Session.Id, _presented));
        await client.DisposeAsync();
        Assert.All(_loaded, static certificate => Assert.Equal(IntPtr.Zero, certificate.Handle));
    }

    [Fact]
    public async Task A_swapped_directory_link_is_a_renewal()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Symbolic links need a privilege on Windows.");
        File.Move(Pem, Path.Combine(Directory.CreateDirectory(_files.Combine("1")).FullName, "orders.pem"));
        string renewed = Write(Path.Combine(Directory.CreateDirectory(_files.Combine("2")).FullName, "orders.pem"));
        FileSystemInfo data = Directory.CreateSymbolicLink(_files.Combine("..data"), "1");
        File.CreateSymbolicLink(Pem, "..data/orders.pem");
        await using CoordinationClient client = await ConnectAsync();

        data.Delete();
        Directory.CreateSymbolicLink(data.FullName, "2");

        await LoggedAsync(Switched);
        Assert.Equal(renewed, _presented);
    }

    [Fact]
    public async Task A_switch_that_cannot_reconnect_is_reported_as_an_outage()
    {
        await using CoordinationClient client = await ConnectAsync();
        int handshakes = 0;

        // The first handshake is the trial of the new certificate.
        _onHandshake = () => Assert.Equal(1, Interlocked.Increment(ref handshakes));
        Write(Pem);

        await Eventually.HoldsAsync(() => _states.Contains(SessionState.Suspended), () => "The session still counts as connected.");
        _onHandshake = null;
        await LoggedAsync(Switched);
    }

    [Fact]
    public async Task A_client_that_is_disposed_during_the_switch_still_closes_its_session()
    {
        await using CoordinationClient client = await ConnectAsync();
        await client.CreateAsync("/here", default, new() { Kind = CreateKind.Ephemeral });
        int handshakes = 0;
        _onHandshake = () => (Interlocked.Increment(ref handshakes) == 2 ? client : null)?.Dispose();

        Write(Pem);

        await Eventually.HoldsAsync(() => _states.Contains(SessionState.Closed), () => "The client did not switch.");
        await using CoordinationClient other = await ConnectAsync();
        Assert.Null(await other.ExistsAsync("/here"));
    }

    private async Task<CoordinationClient> ConnectAsync(string? file = null, bool usesSasl = false, TimeProvider? calendar = null)
    {
        CoordinationClient client = TestClient.From(
            new()
            {
                ConnectionString = _link.ConnectionString,
                Sasl = usesSasl ? new() { Mechanism = SaslMechanism.DigestMd5, UserName = "orders", Password = "secret" } : new(),
                Tls = new() { Enabled = true, CertificateFile = file ?? Pem, AuthoritiesFile = _files.Combine("ca.pem") },
            },
            new()
            {
                Logger = _log,
                ConfigureTls = tls =>
                {
                    _presented = tls.ClientCertificateContext!.TargetCertificate.Thumbprint;
                    _loaded.Enqueue(tls.ClientCertificateContext.TargetCertificate);
                    _onHandshake?.Invoke();
                },
            },
            pauses: calendar);
        await client.ConnectAsync().AsTask().WaitAsync(Hang.Limit);
        _ = client.SessionChanges.Subscribe(change => _states.Enqueue(change.State));
        return client;
    }

    private string Write(string file, TestAuthority? issuer = null, int until = 10, string subject = "CN=orders")
    {
        using X509Certificate2 certificate = (issuer ?? _authority).Issue(subject, use: TestAuthority.ClientUse, from: -2, until: until);
        TestAuthority.WritePem(file, certificate);
        return certificate.Thumbprint;
    }

    private Task LoggedAsync(string text) => Eventually.HoldsAsync(
        () => _log.Collector.GetSnapshot().Any(record => record.Message.Contains(text, StringComparison.Ordinal)),
        () => string.Join('\n', _log.Collector.GetSnapshot()));

    /// <summary>Real timers, with a date in the future.</summary>
    private sealed class Calendar : TimeProvider
    {
        public TimeSpan Ahead { get; set; }

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Ahead;
    }
}
