using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Client.Tests;

/// <summary>A running server for the contract suites. Each subclass starts a different kind of server.</summary>
public abstract class CoordinationServerFixture : IAsyncLifetime
{
    public abstract string ConnectionString { get; }

    public abstract ValueTask InitializeAsync();

    public abstract ValueTask DisposeAsync();

    /// <summary>Returns the number of watches that the server holds for all clients.</summary>
    public async Task<int> CountWatchesAsync()
    {
        string[] ends = ConnectionString.Split(':');
        string response = await FourLetterWord.SendCommandAsync(int.Parse(ends[1]), "mntr", TestContext.Current.CancellationToken);
        string line = response.Split('\n').Single(text => text.StartsWith("zk_watch_count", StringComparison.Ordinal));
        return int.Parse(line.Split('\t')[1]);
    }

    /// <summary>Creates a test clock for a client. Returns null for a real-time server, which needs real-time heartbeats.</summary>
    public virtual ObservedTimeProvider? NewClock() => null;

    /// <summary>Advances the server's fake clock, if it has one. A real-time server ignores this, so always wait for the effect.</summary>
    public virtual void Advance(TimeSpan time)
    {
    }

    public CoordinationClient Connect(TimeSpan? sessionTimeout = null, string chroot = "", ObservedTimeProvider? clock = null) =>
        ClientOf(ConnectionString + chroot, options => options.SessionTimeout = sessionTimeout ?? TimeSpan.FromSeconds(10), clock);

    /// <summary>Creates a client for any address, such as a proxy's. By default it uses a clock from <see cref="NewClock"/>.</summary>
    public CoordinationClient ClientOf(string connectionString, Action<CoordinationOptions>? configure = null, ObservedTimeProvider? clock = null) =>
        TestClient.Create(connectionString, configure, clock ?? NewClock() ?? TimeProvider.System);

    /// <summary>Creates a client with custom services and a clock from <see cref="NewClock"/>.</summary>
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
