using System.Net;
using Coordination.Client;
using Coordination.Dashboard.Tests;
using Coordination.Protocol;
using Coordination.Recipes.Doctor;
using Coordination.Testing;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Orleans;
using Orleans.Configuration;
using Orleans.Hosting;
using Orleans.Runtime;

namespace Coordination.Integrations.Tests;

/// <summary>Another client writes a znode after an integration has read it. The integration must not undo that write.</summary>
public sealed class OvertakenWriteTests : IClassFixture<ServerFixture>, IAsyncDisposable
{
    private readonly FaultProxy _proxy;
    private readonly CoordinationClient _other;
    private readonly string _proxied;

    public OvertakenWriteTests(ServerFixture fixture)
    {
        string chroot = ServerFixture.NewChroot();
        _proxy = FaultProxy.Start(fixture.Server.ConnectionString);
        _proxied = _proxy.ConnectionString + chroot;
        _other = ServerFixture.Connect(fixture.Server.ConnectionString + chroot);
    }

    public async ValueTask DisposeAsync()
    {
        await _other.DisposeAsync();
        await _proxy.DisposeAsync();
    }

    [Theory]
    [InlineData("save", "mine", OpCode.SetData)]
    [InlineData("delete", null, OpCode.Delete)]
    public async Task A_dashboard_edit_reports_a_conflict(string action, string? text, OpCode request)
    {
        await using Site site = await StartDashboardAsync();
        Znode seen = await site.CreateAsync("/value", "old");
        Task writing = WriteBeforeAsync(request, seen.Path);

        var reply = await site.PostAsync(action, new { path = "/value", text, version = 0, created = $"0x{seen.Stat.Czxid:x}" });

        Assert.Equal(HttpStatusCode.Conflict, reply.Status);
        await AssertKeptAsync(writing, seen.Path);
    }

    [Fact]
    public async Task A_release_request_from_the_dashboard_reports_a_conflict()
    {
        await using Site site = await StartDashboardAsync();
        Znode holder = await site.QueueAsync("/locks/a", "holder");
        Task writing = WriteBeforeAsync(OpCode.SetData, holder.Path);

        var reply = await site.PostAsync("release", new { path = holder.Path.Value, created = $"{holder.Stat.Czxid}" });

        Assert.Equal(HttpStatusCode.Conflict, reply.Status);
        await AssertKeptAsync(writing, holder.Path);
    }

    [Fact]
    public async Task Breaking_a_lock_keeps_the_data_of_a_successor_with_another_version()
    {
        await using CoordinationClient client = ServerFixture.Connect(_proxied);
        Znode holder = await _other.CreateAsync("/lock-0000000000");
        await _other.SetAsync(holder.Path, "old");
        Task replacing = _proxy.BeforeRequestAsync(
            OpCode.SetData,
            holder.Path.Value,
            () => _other.BeginTransaction().Delete(holder.Path).Create(holder.Path, "newer"u8.ToArray()).TryCommitAsync().AsTask());

        Assert.False(await LockBreaker.BreakAsync(client, holder.Path, holder.Stat.Czxid, Cancellation));

        await AssertKeptAsync(replacing, holder.Path);
    }

    [Fact]
    public async Task A_data_protection_key_is_not_deleted()
    {
        var services = new ServiceCollection();
        services.AddLogging().AddCoordination(ServerFixture.Options(_proxied)).UseTestClock().PersistDataProtectionKeys();
        await using ServiceProvider app = services.BuildServiceProvider();
        var keys = (XmlKeyManager)app.GetRequiredService<IKeyManager>();
        string path = $"/data-protection/keys/key-{keys.CreateNewKey(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(90)).KeyId}";
        Task writing = WriteBeforeAsync(OpCode.Delete, path);

        Assert.False(await Task.Run(() => keys.DeleteKeys(static _ => true)));

        await AssertKeptAsync(writing, path);
    }

    [Theory]
    [InlineData("")]
    [InlineData("/IAmAlive")]
    public async Task A_silo_is_not_cleaned_up(string child)
    {
        var services = new ServiceCollection();
        services.Configure<ClusterOptions>(static options => options.ClusterId = "shop");
        services.AddSingleton<ICoordinationClient>(_ => ServerFixture.Connect(_proxied));
        new SiloBuilder(services, new ConfigurationBuilder().Build()).UseCoordinationClustering();
        await using ServiceProvider app = services.BuildServiceProvider();
        var table = app.GetRequiredService<IMembershipTable>();
        await table.InitializeMembershipTableAsync(true);
        MembershipEntry silo = new()
        {
            SiloAddress = SiloAddress.New(IPAddress.Loopback, 11111, 1),
            HostName = "host",
            SiloName = "silo",
            Status = SiloStatus.Dead,
            StartTime = DateTime.UnixEpoch,
            IAmAliveTime = DateTime.UnixEpoch,
        };
        Assert.True(await table.InsertRowAsync(silo, (await table.ReadAllAsync()).Version.Next()));
        string path = $"/shop/{silo.SiloAddress.ToParsableString()}{child}";
        Task writing = WriteBeforeAsync(OpCode.Multi, path);

        await table.CleanupDefunctSiloEntriesAsync(DateTimeOffset.UnixEpoch.AddDays(1));

        await AssertKeptAsync(writing, path);
    }

    [Fact]
    public async Task An_event_stream_leaves_the_newer_data_of_its_lock()
    {
        await using LockedApplication app = new();
        app.Configure = services => services.PostConfigureAll<CoordinationOptions>(options => options.ConnectionString = _proxied);
        await app.InitializeAsync();
        var gate = app.Services.GetRequiredService<HandlerGate>();
        gate.Reset();
        Task<string> response = app.Http.GetStringAsync("/api/orders/7/events");
        ZnodePath holder = (await gate.Entered.Task.WaitAsync(Hang.Limit)).HolderPath!.Value;
        Task writing = WriteBeforeAsync(OpCode.SetData, holder);

        await app.Clock.AdvanceToTimerAsync(TimeSpan.FromSeconds(10));
        await writing;

        // The application's own read follows its write.
        Znode? after = await app.Services.GetRequiredService<ICoordinationClient>().TryGetAsync(holder);
        gate.Opened.SetResult();
        await response;
        Assert.Equal("newer", after?.ReadText());
    }

    private Task<Site> StartDashboardAsync() =>
        Site.StartAsync(static options => options.WritePolicy = Site.Everyone, connectionString: _proxied);

    private Task WriteBeforeAsync(OpCode request, ZnodePath path) =>
        _proxy.BeforeRequestAsync(request, path.Value, () => _other.SetAsync(path, "newer").AsTask());

    private async Task AssertKeptAsync(Task writing, ZnodePath path)
    {
        await writing.WaitAsync(Hang.Limit);
        Assert.Equal("newer", (await _other.TryGetAsync(path))?.ReadText());
    }

    private sealed record SiloBuilder(IServiceCollection Services, IConfiguration Configuration) : ISiloBuilder;
}
