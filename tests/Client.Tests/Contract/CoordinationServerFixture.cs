using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Client.Tests;

/// <summary>A running server for the contract suites. Each subclass starts a different kind of server.</summary>
public abstract class CoordinationServerFixture : IAsyncLifetime
{
    /// <summary>The server's connection string.</summary>
    public abstract string ConnectionString { get; }

    /// <summary>Starts the server.</summary>
    public abstract ValueTask InitializeAsync();

    /// <summary>Stops the server.</summary>
    public abstract ValueTask DisposeAsync();

    /// <summary>Returns the number of watches that the server holds for all clients.</summary>
    public async Task<int> CountWatchesAsync()
    {
        string[] ends = ConnectionString.Split(':');
        string answer = await FourLetterWord.SendCommandAsync(int.Parse(ends[1]), "mntr", TestContext.Current.CancellationToken);
        string line = answer.Split('\n').Single(text => text.StartsWith("zk_watch_count", StringComparison.Ordinal));
        return int.Parse(line.Split('\t')[1]);
    }

    /// <summary>A clock for a client of this server, or null if the server runs in real time and so needs heartbeats in real time.</summary>
    public virtual ObservedTimeProvider? NewClock() => null;

    /// <summary>Advances the server's clock. A server in real time ignores the call, so the test must wait for the effect in either case.</summary>
    public virtual void Advance(TimeSpan time)
    {
    }

    /// <summary>Creates a client of this server.</summary>
    public CoordinationClient Connect(TimeSpan? sessionTimeout = null, string chroot = "", ObservedTimeProvider? clock = null) =>
        ClientOf(ConnectionString + chroot, options => options.SessionTimeout = sessionTimeout ?? TimeSpan.FromSeconds(10), clock);

    /// <summary>Creates a client of any address, such as a proxy's, with a clock that suits this server.</summary>
    public CoordinationClient ClientOf(string connectionString, Action<CoordinationOptions>? configure = null, ObservedTimeProvider? clock = null) =>
        TestClient.Create(connectionString, configure, clock ?? NewClock() ?? TimeProvider.System);

    /// <summary>Creates a client with its own services and a clock that suits this server.</summary>
    public CoordinationClient ClientFrom(CoordinationOptions options, CoordinationClientServices services) =>
        TestClient.From(options, services, NewClock() ?? TimeProvider.System);
}

/// <summary>An embedded Coordination server. Time passes for it and its clients only when a test advances it.</summary>
public sealed class EmbeddedServerFixture : CoordinationServerFixture
{
    private readonly FakeTimeProvider _clock = new();
    private EmbeddedServer? _server;

    public override string ConnectionString => _server!.ConnectionString;

    public override ObservedTimeProvider NewClock() => new();

    public override void Advance(TimeSpan time) => _clock.Advance(time);

    public override async ValueTask InitializeAsync() =>
        _server = await EmbeddedServer.StartAsync(new() { TimeProvider = _clock, Configure = static options => options.ExtendedTypes = true });

    public override async ValueTask DisposeAsync()
    {
        if (_server is not null)
            await _server.DisposeAsync();
    }
}
