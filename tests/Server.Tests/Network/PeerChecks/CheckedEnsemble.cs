using System.Net;
using Coordination.Server.Hosting;
using Coordination.Server.Network;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests.Network.PeerChecks;

/// <summary>Up to three in-process members on a manual clock. Their timeouts are so long that advancing it only drives the peer check.</summary>
internal sealed class CheckedEnsemble : IAsyncDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly FakeLoggerProvider _log = new();
    private readonly FakeTimeProvider _time = new(DateTimeOffset.UtcNow);
    private readonly ReservedPort[] _ports = [new(), new(), new(), new(), new(), new()];

    public Dictionary<int, ServerHost> Hosts { get; } = [];

    public Action<int, CoordinationServerOptions>? Configure { get; set; }

    public IReadOnlyList<FakeLogRecord> Log => _log.Collector.GetSnapshot();

    public int QuorumPort(int id) => _ports[id - 1].Port;

    public int ElectionPort(int id) => _ports[id + 2].Port;

    public string Address(int id) => $"{IPAddress.Loopback}:{QuorumPort(id)}:{ElectionPort(id)}";

    public async Task StartAsync(params int[] ids)
    {
        Array.ForEach(_ports, static port => port.AllowListener());
        foreach (int id in ids)
        {
            CoordinationServerOptions options = TestServer.Options(_directory.Combine($"{id}"));
            options.FourLetterWords = new HashSet<string>(StringComparer.Ordinal) { "mntr" };
            options.Ensemble.MyId = id;
            options.Ensemble.InitLimit = options.Ensemble.SyncLimit = 1_000_000;
            options.Ensemble.ElectionConnectTimeout = TimeSpan.FromDays(1);
            for (int member = 1; member <= 3; member++)
                options.Ensemble.Servers[member] = EnsembleMemberOptions.Parse(Address(member));
            Configure?.Invoke(id, options);
            using ILoggerFactory loggers = LoggerFactory.Create(logging => logging.AddProvider(_log));
            Hosts[id] = await ServerHost.StartAsync(
                options, new ServerEnvironment { Loggers = loggers, Time = _time, UsesManualTime = true }, TestContext.Current.CancellationToken);
        }
    }

    public Task<string> AskAsync(int id, string word) =>
        FourLetterWord.SendCommandAsync(Hosts[id].Endpoint.Port, word, TestContext.Current.CancellationToken);

    /// <summary>Waits until a member's <c>diag</c> contains a text, and returns all of it.</summary>
    public async Task<string> WaitAsync(int id, string text, bool advances = true)
    {
        string diag = "";
        await Eventually.HoldsAsync(
            async () =>
            {
                if (advances)
                    _time.Advance(TimeSpan.FromSeconds(1));
                return (diag = await AskAsync(id, "diag")).Contains(text, StringComparison.Ordinal);
            },
            () => $"Server {id} lacks '{text}':\n{diag}\n{this}");
        return diag;
    }

    public Task WaitForServiceAsync(int id) =>
        Eventually.HoldsAsync(() => Hosts[id].CallAsync(static (replica, _) => replica.IsServing), ToString);

    /// <summary>Waits, with the clock stopped, until all members serve and have verified each other.</summary>
    public async Task WaitUntilVerifiedAsync()
    {
        foreach (int id in Hosts.Keys)
        {
            await WaitForServiceAsync(id);
            foreach (int other in Hosts.Keys.Where(other => other != id))
                await WaitAsync(id, $"peer.{other}\tverified\n", advances: false);
        }
    }

    public override string ToString() => string.Join('\n', _log.Lines());

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(Hosts.Values.Select(static host => host.KillAsync()));
        Array.ForEach(_ports, static port => port.Dispose());
        _log.Dispose();
        _directory.Dispose();
    }
}
