using Coordination.Protocol;
using Coordination.Server.Diagnostics;
using Coordination.Server.Network;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Coordination.Compatibility.Tests.Ensembles;

/// <summary>
/// Applications that each host one member of an ensemble. Ports and data survive a stop. Each start uses the original configuration, even
/// if the membership has changed since.
/// </summary>
internal sealed class HostedMembers : IAsyncDisposable
{
    private readonly TempDirectory _home = new("hosted-");
    private readonly ReservedPort[] _ports;
    private readonly Dictionary<long, IHost> _hosts = [];

    /// <summary>
    /// Prepares <paramref name="servers"/> initial members, and <paramref name="more"/> members that can join later. A later member's
    /// configuration lists the initial members and itself.
    /// </summary>
    public HostedMembers(int servers, int more = 0)
    {
        Servers = servers;
        _ports = [.. Enumerable.Range(0, 3 * (servers + more)).Select(static _ => new ReservedPort())];
    }

    public int Servers { get; }

    public MemberLog Log { get; } = new();

    public string ConnectionString => string.Join(',', Enumerable.Range(0, _ports.Length / 3).Select(i => $"127.0.0.1:{_ports[3 * i].Port}"));

    public QuorumMember this[long id]
    {
        get
        {
            int first = 3 * ((int)id - 1);
            var client = new HostPort("127.0.0.1", _ports[first].Port);
            return new(id, QuorumRole.Participant, [new QuorumAddress("127.0.0.1", _ports[first + 1].Port, _ports[first + 2].Port)], client);
        }
    }

    public string DataOf(long id) => _home.Combine($"{id}");

    /// <summary>Starts an application without waiting for a quorum.</summary>
    public async Task StartAsync(long id)
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        Dictionary<string, string?> settings = new()
        {
            ["myid"] = $"{id}",
            ["dataDir"] = DataOf(id),
            ["tickTime"] = "200",
            ["initLimit"] = "50",
            ["syncLimit"] = "25",
            ["skipACL"] = "yes",
            ["reconfigEnabled"] = "True",
        };
        foreach (long member in Enumerable.Range(1, Servers).Select(static n => (long)n).Append(id))
            settings[$"server:{member}"] = $"{this[member]}";
        builder.Configuration.AddInMemoryCollection(settings.Select(static pair => new KeyValuePair<string, string?>($"Coordination:Server:{pair.Key}", pair.Value)));
        builder.Services.Replace(ServiceDescriptor.Singleton<ILoggerFactory>(MemberLoggers.For(id, Log)));
        builder.Services.AddCoordinationServer(builder.Configuration.GetSection("Coordination:Server"));
        builder.Services.AddHealthChecks().AddCoordinationServer();
        IHost host = builder.Build();
        _hosts.Add(id, host);
        await host.StartAsync(TestContext.Current.CancellationToken);
    }

    public async Task StopAsync(long id)
    {
        if (!_hosts.Remove(id, out IHost? host))
            return;

        await host.StopAsync(TestContext.Current.CancellationToken);
        await ((IAsyncDisposable)host).DisposeAsync();
    }

    /// <summary>Runs a member's health check, and retries if the server did not respond within the check's two-second timeout.</summary>
    public async Task<HealthReportEntry> CheckAsync(long id)
    {
        HealthCheckService checks = _hosts[id].Services.GetRequiredService<HealthCheckService>();
        for (int attempt = 1; ; attempt++)
        {
            HealthReport report = await checks.CheckHealthAsync(TestContext.Current.CancellationToken);
            HealthReportEntry entry = Assert.Single(report.Entries).Value;
            if (attempt == 60 || entry.Description?.Contains("did not respond", StringComparison.Ordinal) != true)
                return entry;
        }
    }

    /// <summary>Waits until a member's health check reports a status.</summary>
    public Task IsAsync(long id, HealthStatus status) => Eventually.HoldsAsync(
        async () => (await CheckAsync(id)).Status == status, Log.ToString);

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_hosts.Values.Select(static host => ((IAsyncDisposable)host).DisposeAsync().AsTask()));
        foreach (ReservedPort port in _ports)
            port.Dispose();
        _home.Dispose();
        Log.Dispose();
    }
}
