using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.Logging.Abstractions;

namespace Coordination.Recipes.Tests;

/// <summary>Recipes resume watching after a server has temporarily denied reads.</summary>
public sealed class RefusedStreamTests : IAsyncDisposable
{
    private readonly FakeFixture _fixture = new();
    private readonly ObservedTimeProvider _time = new();
    private readonly FakeClient _client;
    private readonly RecipeContext _context;

    public RefusedStreamTests()
    {
        _client = _fixture.NewClient();
        _context = new(_client, NullLogger.Instance, RecipeMetrics.Shared, _time);
    }

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Fact]
    public async Task A_shared_value_is_suspended_while_reads_are_denied_and_then_resumes()
    {
        await using var value = new SharedValue<int>(_context, "/value", new Int32Format(), 0);
        await value.SetAsync(1);
        await UntilAsync(() => value.Current is { Value: 1, Freshness: Freshness.Live });

        _client.IsDenied = true;
        _fixture.Tree.Delete("/value");
        await UntilAsync(() => value.Current.Freshness == Freshness.Suspended);
        _client.IsDenied = false;

        // The update must start from the initial value, because the znode with the cached value was deleted.
        Assert.Equal(5, (await value.UpdateAsync(static old => old + 5).AsTask().WaitAsync(Hang.Limit)).Value);
        await UntilAsync(() => Advance() && value.Current is { Value: 5, Freshness: Freshness.Live });
    }

    [Fact]
    public async Task A_shared_value_keeps_working_after_the_servers_are_restored_from_a_backup()
    {
        using var limit = new CancellationTokenSource(Hang.Limit);
        await using var value = new SharedValue<int>(_context, "/value", new Int32Format(), 0);
        await value.SetAsync(1);
        Znode backup = _fixture.Tree.Find("/value")!;
        await value.SetAsync(2);
        await value.SetAsync(3);
        await UntilAsync(() => value.Current.Value == 3);

        Restore(backup);

        Assert.Equal(6, (await value.UpdateAsync(static old => old + 5, limit.Token)).Value);
        await UntilAsync(() => value.Current.Value == 6);
    }

    /// <summary>
    /// The first watch notification after the restore has unreadable data, but it must still invalidate the cached value.
    /// </summary>
    [Fact]
    public async Task Restoring_a_backup_invalidates_the_cached_value_even_if_the_restored_value_is_unreadable()
    {
        using var limit = new CancellationTokenSource(Hang.Limit);
        await using var value = new SharedValue<int>(_context, "/value", new Int32Format(), 0);
        await value.SetAsync(1);
        _fixture.Tree.Set("/value", "rubbish"u8.ToArray(), version: null);
        Znode backup = _fixture.Tree.Find("/value")!;
        foreach (int newer in new[] { 2, 3, 4 })
            await value.SetAsync(newer);
        await UntilAsync(() => value.Current.Value == 4);

        Restore(backup);
        await UntilAsync(() => value.Current.Freshness == Freshness.Resynced);
        _client.Freshness = Freshness.Live;
        _fixture.Tree.Set("/value", new byte[] { 0, 0, 0, 5 }, version: null);

        Assert.Equal(6, (await value.UpdateAsync(static old => old + 1, limit.Token)).Value);
        await UntilAsync(() => value.Current.Value == 6);
    }

    [Fact]
    public async Task A_persistent_node_still_recreates_its_deleted_znode_after_reads_were_temporarily_denied()
    {
        await using var node = new PersistentNode(_context, "/member", default, new());
        await node.WaitUntilPresentAsync();

        _client.IsDenied = true;
        _fixture.Tree.Set("/member", default, version: null);
        await node.Status.WaitForAsync(static status => status.Error is AccessDeniedException, CancellationToken.None).WaitAsync(Hang.Limit);
        _client.IsDenied = false;
        await UntilAsync(() => Advance() && node.Status.WaitForAsync(static s => s.State == PersistentNodeState.Present, CancellationToken.None).IsCompleted);
        _fixture.Tree.Delete("/member");

        await UntilAsync(() => Advance() && _fixture.Tree.Find("/member") is not null);
    }

    [Fact]
    public async Task A_service_instance_picker_keeps_its_instances_while_reads_are_denied_and_then_resumes_updating()
    {
        using IServicePicker picker = new ServiceDirectory(_context, "/services").CreatePicker("s");
        Register("a");
        Assert.Equal("a", (await picker.PickAsync()).Id);

        _client.IsDenied = true;
        _fixture.Tree.Delete("/services/s/a");
        await _time.WaitForTimerAsync(TimeSpan.FromSeconds(1));
        Assert.Equal("a", picker.Pick()!.Id);
        _client.IsDenied = false;
        await UntilAsync(() => Advance() && picker.Pick() is null);
        Task<ServiceInstance> waiting = picker.PickAsync().AsTask();
        Register("b");

        Assert.Equal("b", (await waiting.WaitAsync(Hang.Limit)).Id);
    }

    private static Task UntilAsync(Func<bool> condition) => RecipeFixture.UntilAsync(condition, "the change is seen");

    private bool Advance()
    {
        _time.Advance(TimeSpan.FromSeconds(1));
        return true;
    }

    /// <summary>Changes the data and the freshness in one step, so that no stream reports the old data as resynced.</summary>
    private void Restore(Znode backup) => _fixture.Tree.AtOnce(() =>
    {
        _fixture.Tree.Restore(backup);
        return _client.Freshness = Freshness.Resynced;
    });

    private void Register(string id) => _fixture.Tree.Create(
        (ZnodePath)"/services/s" / id, ServiceInstanceJson.Write(new() { Name = "s", Id = id }), new() { CreateParents = true }, session: 0);
}
