using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>The observer connects through a proxy, and the participants connect directly.</summary>
public abstract class ObservedLeaderContract : IAsyncLifetime
{
    private readonly ZnodePath _path = $"/election-{Guid.NewGuid():N}";
    private FaultProxy _proxy = null!;
    private SessionEnder _ender = null!;
    private CoordinationClient _direct = null!;
    private CoordinationClient _proxied = null!;
    private ILeaderLatch _observer = null!;
    private ILeaderLatch _ada = null!;
    private ILeaderLatch _bob = null!;

    /// <summary>The clients' clock, or null for one that stands still.</summary>
    protected virtual TimeProvider? Clock => null;

    public async ValueTask InitializeAsync()
    {
        string server = await StartServerAsync();
        _proxy = FaultProxy.Start(server);
        _ender = new(server, _proxy);
        _direct = FrozenTime.CreateClient(server, clock: Clock);
        _proxied = FrozenTime.CreateClient(_proxy.ConnectionString, clock: Clock);
        _observer = _proxied.CreateLeaderLatch(_path, new() { ParticipantId = "observer" });
        _ada = _direct.CreateLeaderLatch(_path, new() { ParticipantId = "ada" });
        _bob = _direct.CreateLeaderLatch(_path, new() { ParticipantId = "bob" });
    }

    public virtual async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        if (_proxy is null)
            return;

        await _observer.DisposeAsync();
        await _ada.DisposeAsync();
        await _bob.DisposeAsync();
        await _proxied.DisposeAsync();
        await _direct.DisposeAsync();
        await _proxy.DisposeAsync();
    }

    [Fact]
    public async Task An_observer_creates_no_znode_and_sees_each_leader_once()
    {
        using var views = new LeaderViews(_observer);
        await views.ExpectAsync(null);
        Assert.Null(await _direct.ExistsAsync(_path));

        await using LeaderTerm first = await _ada.WaitForLeadershipAsync();
        Assert.Equal(Assert.Single(await _ada.GetParticipantsAsync()), (await views.NextAsync()).Leader);
        Task<LeaderTerm> second = _bob.WaitForLeadershipAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(_proxied, _path.Value, 2);
        await first.DisposeAsync();
        await views.ExpectAsync("bob");
        await (await second.WaitAsync(Hang.Limit)).DisposeAsync();
        await views.ExpectAsync(null);

        await _direct.DeleteRecursiveAsync(_path);
        await using LeaderTerm third = await _ada.WaitForLeadershipAsync();
        await views.ExpectAsync("ada");
    }

    [Fact]
    public async Task An_observer_sees_a_leader_of_the_other_layout_and_ignores_nested_elections()
    {
        await _direct.CreateOrSetAsync(_path / "latch-0000000000", "nested");
        await using ILeaderLatch selector = _direct.CreateLeaderLatch(
            _path, new LeaderLatchOptions { ParticipantId = "eve", Layout = ElectionLayout.Selector });
        await using LeaderTerm selected = await selector.WaitForLeadershipAsync();
        using var views = new LeaderViews(_observer);
        await views.ExpectAsync("eve");

        await selected.DisposeAsync();
        await views.ExpectAsync(null);
        await using LeaderTerm term = await _ada.WaitForLeadershipAsync();

        await views.ExpectAsync("ada");
        using var selections = new LeaderViews(selector);
        await selections.ExpectAsync("ada");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task In_an_outage_the_last_leader_is_marked_as_stale_until_the_observer_catches_up(bool sessionExpires)
    {
        await using LeaderTerm first = await _ada.WaitForLeadershipAsync();
        using var views = new LeaderViews(_observer);
        await views.ExpectAsync("ada");
        long session = _proxied.Session.Id;

        Disconnect();
        await views.ExpectAsync("ada", Freshness.Suspended);
        using var late = new LeaderViews(_observer);
        if (sessionExpires)
            await _ender.EndAsync(session);
        await first.DisposeAsync();
        await using LeaderTerm second = await _bob.WaitForLeadershipAsync();
        _proxy.RefusesConnections = false;

        await views.ExpectAsync("bob", Freshness.Resynced);
        Assert.Equal("bob", (await late.NextAsync()).Leader?.Id);
        Assert.Equal(sessionExpires, _proxied.Session.Id != session);
        await second.DisposeAsync();
        await views.ExpectAsync(null);
    }

    [Fact]
    public async Task A_leader_that_observes_itself_is_replaced_when_its_session_expires()
    {
        using var views = new LeaderViews(_observer);
        await views.ExpectAsync(null);
        await using LeaderTerm first = await _observer.WaitForLeadershipAsync();
        await views.ExpectAsync("observer");
        Task<LeaderTerm> second = _bob.WaitForLeadershipAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(_direct, _path.Value, 2);

        await _ender.EndAsync(_proxied.Session.Id);

        await views.SkipUntilAsync(static view => view is { Leader.Id: "bob", Freshness: not Freshness.Suspended });
        await (await second.WaitAsync(Hang.Limit)).DisposeAsync();
    }

    [Fact]
    public async Task A_handover_request_that_the_leader_ignores_keeps_its_id()
    {
        await using LeaderTerm term = await _ada.WaitForLeadershipAsync();

        Assert.True(await _observer.RequestHandoverAsync());

        Assert.Equal("ada", Assert.Single(await _observer.GetParticipantsAsync()).Id);
        using var views = new LeaderViews(_observer);
        await views.ExpectAsync("ada");
    }

    [Fact]
    public async Task An_overwritten_id_is_remembered_or_empty_until_the_leader_restores_it()
    {
        await using LeaderTerm term = await _ada.WaitForLeadershipAsync();
        using var views = new LeaderViews(_observer);
        await views.ExpectAsync("ada");
        Disconnect();
        await views.ExpectAsync("ada", Freshness.Suspended);

        await _direct.SetAsync(term.HolderPath!.Value, "__REVOKE__"u8.ToArray());
        _proxy.RefusesConnections = false;

        await views.ExpectAsync("ada", Freshness.Resynced);
        using var late = new LeaderViews(_bob);
        await late.ExpectAsync("");
        await RecipeFixture.UntilCancelledAsync(term.EndRequestedToken);
        await late.ExpectAsync("ada");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_stream_completes_when_the_latch_or_its_client_is_disposed(bool disposesClient)
    {
        await using LeaderTerm term = await _ada.WaitForLeadershipAsync();
        using var views = new LeaderViews(_observer);
        await views.ExpectAsync("ada");

        await (disposesClient ? _proxied.DisposeAsync() : _observer.DisposeAsync());

        await views.ExpectEndAsync();
    }

    [Fact]
    public async Task The_stream_fails_without_read_permission()
    {
        await _direct.CreateAsync(_path);
        await _direct.SetAclAsync(_path, [new(Permissions.Admin, "world", "anyone")]);

        using var views = new LeaderViews(_observer);

        await Assert.ThrowsAsync<AccessDeniedException>(views.ExpectEndAsync);
    }

    [Fact]
    public async Task A_subscriber_that_throws_does_not_affect_the_others()
    {
        var threw = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using IDisposable broken = _observer.ObserveLeader().Subscribe(_ =>
        {
            threw.SetResult();
            throw new InvalidOperationException("The subscriber failed.");
        });
        using var views = new LeaderViews(_observer);
        await views.ExpectAsync(null);
        await threw.Task.WaitAsync(Hang.Limit);

        await using LeaderTerm term = await _ada.WaitForLeadershipAsync();

        await views.ExpectAsync("ada");
    }

    protected abstract Task<string> StartServerAsync();

    private void Disconnect()
    {
        _proxy.RefusesConnections = true;
        _proxy.CutAll();
    }
}

public sealed class ObservedLeaderOnEmbeddedServerTests : ObservedLeaderContract
{
    private EmbeddedServer _server = null!;

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        await _server.DisposeAsync();
    }

    protected override async Task<string> StartServerAsync() => (_server = await FrozenTime.StartServerAsync()).ConnectionString;
}
