using Coordination.Cli.Tests;
using Coordination.Client;
using Coordination.Server;
using Coordination.Server.Hosting;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Ensembles;

/// <summary>Three embedded members with a tree limit of 1 MiB, for a row of the <see cref="FaultTable"/>.</summary>
internal sealed class FaultyEnsemble : IAsyncDisposable
{
    private const int TreeLimit = 1 << 20;

    private EmbeddedEnsemble _ensemble = null!;

    public TestTool Tool { get; } = new();

    public TestAuthority Authority { get; } = new();

    public CoordinationClient Client { get; private set; } = null!;

    public ServerHost Leader { get; private set; } = null!;

    public IReadOnlyList<EmbeddedMember> Members => _ensemble.Members;

    public static async Task<FaultyEnsemble> StartAsync(Fault fault)
    {
        FaultyEnsemble started = new();
        started._ensemble = await EmbeddedEnsemble.StartAsync(3, new()
        {
            SyncLimit = 100,
            Configure = (id, options) =>
            {
                (options.Admin.Port, options.Admin.Users, options.Prometheus.Port) = (0, ["super"], 0);
                (options.MemoryLimit, options.EnforceQuota, options.Security.InheritAcls) = (8 * TreeLimit, true, true);
                options.LogPreallocation = 1 << 20;
                fault.Configure?.Invoke(started, id, options);
            },
        });
        started.Tool.Variables["COORDINATION_SERVER"] = started._ensemble.ConnectionString;
        started.Client = TestClient.Create(started._ensemble.ConnectionString);
        await started.Tool.WaitForMembersAsync(3);
        started.Leader = (await started._ensemble.WaitForLeaderAsync()).Host!;
        return started;
    }

    public void UseTls(CoordinationServerOptions options, int days)
    {
        options.Tls.Port = 0;
        options.Tls.Certificate = Authority.Issue("CN=server", TestAuthority.AddLocalNames, until: days);
        options.Tls.TrustedRoots.Add(Authority.Root);
    }

    public async Task KillFollowersAsync(int count)
    {
        foreach (EmbeddedMember member in Members.Where(member => member.Host != Leader).Take(count))
            await _ensemble.KillAsync(member.Id);
    }

    /// <summary>Registers the application billing, and creates znodes that each take 1% of the tree's limit.</summary>
    public async Task LeakAsync(int znodes, params string[] quota)
    {
        await Client.CreateAsync(
            "/apps/:registry/billing", """{"root":"/apps/billing","services":["pay"]}"""u8.ToArray(),
            new() { CreateParents = true, PersistentParents = true });
        await Client.CreateAsync("/apps/billing");
        if (quota.Length > 0)
            await Tool.SucceedAsync(["quota", "set", "/apps/billing", .. quota]);
        for (int i = 0; i < znodes; i++)
            await Client.CreateAsync($"/apps/billing/{i}", new byte[(TreeLimit / 100) - 150]);
    }

    public async ValueTask DisposeAsync()
    {
        await Tool.DisposeAsync();
        await Client.DisposeAsync();
        await _ensemble.DisposeAsync();
        Authority.Dispose();
    }
}
