using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Client.Tests;

/// <summary>Tests the client against a server that requires SASL and has the users <c>alice</c> and <c>bob</c>.</summary>
public abstract class SaslContract
{
    public const string AlicePassword = "alice's \"sécret\", 1";
    public const string BobPassword = "bob-secret";

    private static readonly TimeSpan SessionTimeout = TimeSpan.FromMinutes(1);

    private readonly string _root = $"/{Guid.NewGuid():N}";

    protected abstract string Server { get; }

    /// <summary>The clients' clock: the system clock if the server needs heartbeats, or null for a frozen clock.</summary>
    protected virtual TimeProvider? Clock => TimeProvider.System;

    /// <summary>The suffix that follows the user name in a SASL identity.</summary>
    protected virtual string Realm => "";

    private SaslOptions Alice => Login("alice", AlicePassword);

    [Fact]
    public async Task Default_acl_admits_only_the_authenticated_user()
    {
        await using CoordinationClient alice = NewClient(Alice);
        await using CoordinationClient bob = NewClient(Login("bob", BobPassword));

        await alice.CreateAsync(_root, "private"u8.ToArray(), cancellationToken: Cancellation);

        Assert.Contains(new ClientInfo("sasl", "alice" + Realm), await alice.WhoAmIAsync(Cancellation));
        Assert.Equal([new Acl(Permissions.All, "sasl", "alice" + Realm)], (await alice.GetAclAsync(_root, Cancellation)).Entries);
        await Assert.ThrowsAsync<AccessDeniedException>(async () => await bob.TryGetAsync(_root, Cancellation));

        await alice.SetAclAsync(_root, [new Acl(Permissions.Read, "sasl", "bob" + Realm)], cancellationToken: Cancellation);
        Assert.Equal("private", (await bob.TryGetAsync(_root, Cancellation))?.ReadText());
    }

    [Fact]
    public async Task A_SASL_session_and_its_watches_survive_reconnects()
    {
        await using FaultProxy proxy = FaultProxy.Start(Server);
        await using CoordinationClient client = NewClient(Alice, server: proxy.ConnectionString);
        await using CoordinationClient writer = NewClient(Alice);
        await client.CreateAsync(_root, options: new() { Kind = CreateKind.Ephemeral }, cancellationToken: Cancellation);
        long session = client.Session.Id;
        using var views = new Recorder<ZnodeView>(client.Observe(_root));
        await views.NextAsync();

        foreach (string value in new[] { "first", "second" })
        {
            proxy.CutAll();
            await writer.CreateOrSetAsync(_root, value, cancellationToken: Cancellation);
            await views.UntilAsync(view => view.Current?.ReadText() == value);
        }

        Assert.Equal(session, client.Session.Id);
        Assert.Equal(3, proxy.AcceptedConnections);
    }

    [Fact]
    public async Task Lost_session_is_closed_and_the_next_one_is_authenticated()
    {
        var clock = new ObservedTimeProvider();
        await using CoordinationClient client = NewClient(Alice, clock: clock);
        await client.CreateAsync(_root, options: new() { Kind = CreateKind.Ephemeral }, cancellationToken: Cancellation);
        long first = client.Session.Id;

        clock.Advance(2 * SessionTimeout);

        Assert.Null(await client.ExistsAsync(_root, Cancellation));
        Assert.NotEqual(first, client.Session.Id);
        Assert.Contains(new ClientInfo("sasl", "alice" + Realm), await client.WhoAmIAsync(Cancellation));
    }

    [Theory]
    [InlineData("alice")]
    [InlineData("unknown")]
    public async Task Wrong_credentials_close_the_client_after_one_attempt(string user)
    {
        const string Password = "wrong-secret";
        var logger = new FakeLogger();
        await using FaultProxy proxy = FaultProxy.Start(Server);
        await using CoordinationClient client = NewClient(Login(user, Password), new() { Logger = logger }, proxy.ConnectionString);

        var call = await Assert.ThrowsAsync<AuthenticationFailedException>(async () => await client.ExistsAsync("/", Cancellation));
        var connect = await Assert.ThrowsAsync<AuthenticationFailedException>(async () => await client.ConnectAsync(Cancellation));
        await client.DisposeAsync();
        string[] log = [.. logger.Collector.GetSnapshot().Select(static record => record.Message)];

        Assert.StartsWith($"SASL authentication with {proxy.ConnectionString} failed", call.Message, StringComparison.Ordinal);
        Assert.Equal(call.Message, connect.Message);
        Assert.Equal(0, client.Session.Id);
        Assert.InRange(proxy.AcceptedConnections, 0, 1);
        Assert.StartsWith("SASL authentication", Assert.Single(log), StringComparison.Ordinal);
        Assert.All(log.Append(call.ToString()), text => Assert.DoesNotContain(Password, text, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Client_without_sasl_fails_with_advice_to_configure_it()
    {
        await using CoordinationClient client = NewClient(new());

        var error = await Assert.ThrowsAsync<AuthenticationFailedException>(async () => await client.ExistsAsync("/", Cancellation));

        Assert.Contains("Sasl", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Error_explains_that_the_server_has_no_sasl_configured()
    {
        await using EmbeddedServer open = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider() }, Cancellation);
        await using CoordinationClient client = NewClient(Alice, server: open.ConnectionString);

        var error = await Assert.ThrowsAsync<AuthenticationFailedException>(async () => await client.ConnectAsync(Cancellation));

        Assert.Contains("no SASL configured", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Error_points_out_a_line_break_after_the_password()
    {
        await using CoordinationClient client = NewClient(Login("bob", BobPassword + "\n"));

        var error = await Assert.ThrowsAsync<AuthenticationFailedException>(async () => await client.ConnectAsync(Cancellation));

        Assert.Contains("white space", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_lock_is_handed_over_between_two_clients_of_the_same_SASL_user()
    {
        await using CoordinationClient first = NewClient(Alice);
        await using CoordinationClient second = NewClient(Alice);

        await using (await first.CreateLock(_root).AcquireAsync(cancellationToken: Cancellation))
            Assert.Null(await second.CreateLock(_root).TryAcquireAsync(TimeSpan.Zero, Cancellation));

        await using var handle = await second.CreateLock(_root).TryAcquireAsync(Hang.Limit, Cancellation);
        Assert.NotNull(handle);
    }

    [Fact]
    public async Task Configuration_source_authenticates_with_SASL()
    {
        await using CoordinationClient client = NewClient(Alice);
        await client.CreateOrSetAsync(_root + "/Color", "blue", cancellationToken: Cancellation);

        using ConfigurationRoot configuration = await LoadAsync(Alice);
        Exception error = await Assert.ThrowsAnyAsync<Exception>(() => LoadAsync(Login("alice", "wrong-secret")));

        Assert.Equal("blue", configuration["Color"]);
        Assert.Contains("SASL authentication", error.Message, StringComparison.Ordinal);

        // Loading configuration blocks, so it runs on a dedicated thread.
        Task<ConfigurationRoot> LoadAsync(SaslOptions sasl) => Task.Factory.StartNew(
            () => (ConfigurationRoot)new ConfigurationBuilder()
                .AddCoordination(Server, _root, source => (source.Sasl, source.ConnectTimeout) = (sasl, Hang.Limit))
                .Build(),
            Cancellation,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default);
    }

    protected virtual SaslOptions Login(string user, string password) =>
        new() { Mechanism = SaslMechanism.DigestMd5, UserName = user, Password = password };

    protected CoordinationClient NewClient(
        SaslOptions sasl, CoordinationClientServices? services = null, string? server = null, TimeProvider? clock = null) => TestClient.From(
        new()
        {
            ConnectionString = server ?? Server,
            Sasl = sasl,
            DefaultAccess = DefaultAccess.Creator,
            SessionTimeout = SessionTimeout,
            ConnectTimeout = Hang.Limit,
            OperationTimeout = Hang.Limit,
        },
        services,
        clock ?? Clock);
}
