using System.Reactive.Subjects;
using System.Text;
using Coordination.Client;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Tests the picker's strategies with instance lists that the test supplies.</summary>
public sealed class PickerTests : IDisposable
{
    private readonly Subject<ServiceSnapshot> _lists = new();
    private readonly FakeTimeProvider _time = new();

    public void Dispose() => _lists.Dispose();

    [Fact]
    public void A_sticky_picker_returns_the_same_instance_until_that_instance_is_removed()
    {
        using ServicePicker picker = Picker(PickStrategy.Sticky);
        Publish("a", "b", "c");

        string first = picker.Pick()!.Id;
        Assert.All(Enumerable.Range(0, 20), _ => Assert.Equal(first, picker.Pick()!.Id));
        Publish([.. new[] { "a", "b", "c" }.Where(id => id != first)]);
        string second = picker.Pick()!.Id;

        Assert.NotEqual(first, second);
        Publish("a", "b", "c");
        Assert.Equal(second, picker.Pick()!.Id);
    }

    [Fact]
    public void The_least_outstanding_strategy_picks_the_least_busy_instance_and_rotates_among_ties()
    {
        using ServicePicker picker = Picker(PickStrategy.LeastOutstanding);
        Publish("a", "b", "c");

        IServiceCall[] calls = [.. Enumerable.Range(0, 6).Select(_ => picker.BeginCall()!)];
        Assert.All(calls.GroupBy(static c => c.Instance.Id), static group => Assert.Equal(2, group.Count()));
        foreach (IServiceCall call in calls.Where(static c => c.Instance.Id == "b"))
        {
            call.Dispose();
            call.Dispose();
        }

        Assert.Equal(["b", "b"], Enumerable.Range(0, 2).Select(_ => picker.BeginCall()!.Instance.Id));

        // Publishing a new instance list keeps each instance's count of calls in flight.
        Publish("a", "b", "c", "d");
        Assert.Equal("d", picker.Pick()!.Id);
    }

    [Fact]
    public void A_weighted_picker_interleaves_instances_in_exact_proportion_to_their_weights()
    {
        using ServicePicker picker = Picker(PickStrategy.Weighted);
        ServicePayload heavy = ServicePayload.FromObject(new() { ["weight"] = "3" }, WeightJson.Default.DictionaryStringString, "x.Y");
        Publish(Instance("a") with { Payload = heavy }, Instance("b"), Instance("c") with { Payload = ServicePayload.FromText("no object") });

        string picks = string.Concat(Enumerable.Range(0, 10).Select(_ => picker.Pick()!.Id));

        Assert.Equal((6, 2, 2), (picks.Count(static c => c == 'a'), picks.Count(static c => c == 'b'), picks.Count(static c => c == 'c')));
        Assert.DoesNotContain("aaa", picks, StringComparison.Ordinal);
    }

    [Fact]
    public void An_instance_with_weight_zero_is_picked_only_if_all_weights_are_zero()
    {
        using ServicePicker picker = Picker(PickStrategy.Weighted, static o => o.Weight = static i => i.Id == "a" ? 0 : i.Id == "b" ? 2 : 1);
        Publish("a", "b");
        Assert.All(Enumerable.Range(0, 10), _ => Assert.Equal("b", picker.Pick()!.Id));
        Publish("a");
        Assert.Equal("a", picker.Pick()!.Id);
    }

    /// <summary>An unpaired surrogate is valid JSON, but .NET cannot read it as a string.</summary>
    [Fact]
    public void An_unreadable_weight_counts_as_1()
    {
        using ServicePicker picker = Picker(PickStrategy.Weighted);
        Publish(WithPayload("a", """{"weight":"\ud800"}"""), Instance("b"));

        Assert.Equal(["a", "b"], Enumerable.Range(0, 2).Select(_ => picker.Pick()!.Id).Order());
    }

    [Fact]
    public void An_instance_that_Spring_Cloud_marks_out_of_service_is_not_picked()
    {
        using ServicePicker picker = Picker(PickStrategy.RoundRobin);
        Publish(WithStatus("out", "OUT_OF_SERVICE"), WithStatus("a", "UP"), WithStatus("b", "up"), WithStatus("c", ""), Instance("d"));

        Assert.Equal(["a", "b", "c", "d"], Enumerable.Range(0, 4).Select(_ => picker.Pick()!.Id).Order());
        Publish(WithStatus("out", "OUT_OF_SERVICE"));
        Assert.Null(picker.Pick());
    }

    [Fact]
    public void Consistent_hashing_moves_only_the_keys_of_an_added_or_removed_instance()
    {
        using ServicePicker picker = Picker(PickStrategy.ConsistentHash);
        string[] keys = [.. Enumerable.Range(0, 10_000).Select(static i => $"customer-{i}")];
        Publish("a", "b", "c", "d");
        string[] before = [.. keys.Select(key => picker.Pick(key)!.Id)];
        Publish("a", "b", "d");
        string[] without = [.. keys.Select(key => picker.Pick(key)!.Id)];
        Publish("a", "b", "c", "d", "e");
        string[] with = [.. keys.Select(key => picker.Pick(key)!.Id)];

        Assert.All(before.GroupBy(static id => id), static group => Assert.InRange(group.Count(), 2200, 2800));
        Assert.All(keys.Index(), key => Assert.True(before[key.Index] == "c" || before[key.Index] == without[key.Index]));
        Assert.All(keys.Index(), key => Assert.True(with[key.Index] == "e" || before[key.Index] == with[key.Index]));

        // The hash must never change, because processes of different versions have to agree on it.
        Assert.Equal(0x9eec2e60556af00eul, StableHash.Of("customer-7"));
    }

    [Fact]
    public async Task PickAsync_uses_its_hash_key_even_if_it_had_to_wait_for_instances()
    {
        using ServicePicker picker = Picker(PickStrategy.ConsistentHash);
        Task<ServiceInstance>[] waiting = [.. Enumerable.Range(0, 50).Select(i => picker.PickAsync($"customer-{i}").AsTask())];
        Publish("a", "b", "c", "d");

        ServiceInstance[] picks = await Task.WhenAll(waiting).WaitAsync(Hang.Limit);

        Assert.Equal(Enumerable.Range(0, 50).Select(i => picker.Pick($"customer-{i}")!.Id), picks.Select(static pick => pick.Id));
    }

    [Fact]
    public void Consistent_hashing_sends_a_hot_key_to_other_instances_once_its_instance_is_overloaded()
    {
        using ServicePicker picker = Picker(PickStrategy.ConsistentHash);
        Publish("a", "b", "c", "d");

        IServiceCall[] calls = [.. Enumerable.Range(0, 400).Select(_ => picker.BeginCall("hot")!)];

        int max = calls.GroupBy(static c => c.Instance.Id).Max(static group => group.Count());
        Assert.InRange(max, 101, 126);
        Assert.Equal(4, calls.DistinctBy(static c => c.Instance.Id).Count());
    }

    [Fact]
    public void A_failed_instance_is_skipped_for_DownTime_unless_all_instances_have_failed()
    {
        using ServicePicker picker = Picker(PickStrategy.RoundRobin, static o => o.DownTime = TimeSpan.FromSeconds(30));
        Publish("a", "b");
        Fail(picker, "a");

        Assert.All(Enumerable.Range(0, 4), _ => Assert.Equal("b", picker.Pick()!.Id));
        Publish("a", "b");
        Assert.All(Enumerable.Range(0, 4), _ => Assert.Equal("b", picker.Pick()!.Id));
        Fail(picker, "b");
        Assert.Equal(2, Enumerable.Range(0, 4).Select(_ => picker.Pick()!.Id).Distinct().Count());
        _time.Advance(TimeSpan.FromSeconds(31));
        Assert.Equal(2, Enumerable.Range(0, 4).Select(_ => picker.Pick()!.Id).Distinct().Count());
    }

    [Fact]
    public void Invalid_picker_options_are_rejected()
    {
        Assert.Throws<ArgumentOutOfRangeException>(() => Picker(PickStrategy.ConsistentHash, static o => o.LoadBound = 1));
        Assert.Throws<ArgumentOutOfRangeException>(() => Picker(PickStrategy.Random, static o => o.DownTime = TimeSpan.FromSeconds(-1)));
        Assert.Throws<ArgumentOutOfRangeException>(() => Picker((PickStrategy)99));
    }

    private static ServiceInstance Instance(string id) => new() { Name = "s", Id = id };

    private static ServiceInstance WithPayload(string id, string payload) =>
        ServiceInstanceJson.Read(Encoding.UTF8.GetBytes($$"""{"name":"s","id":"{{id}}","payload":{{payload}}}"""));

    private static ServiceInstance WithStatus(string id, string status) => WithPayload(
        id,
        $$$"""{"@class":"org.springframework.cloud.zookeeper.discovery.ZookeeperInstance","metadata":{"instance_status":"{{{status}}}"}}""");

    private static void Fail(ServicePicker picker, string id)
    {
        while (true)
        {
            using IServiceCall call = picker.BeginCall()!;
            if (call.Instance.Id != id)
                continue;
            call.ReportFailure();
            return;
        }
    }

    private ServicePicker Picker(PickStrategy strategy, Action<ServicePickerOptions>? configure = null)
    {
        var options = new ServicePickerOptions { Strategy = strategy };
        configure?.Invoke(options);
        return new(_lists, options, _time, static _ => Task.CompletedTask);
    }

    private void Publish(params string[] ids) => Publish([.. ids.Select(Instance)]);

    private void Publish(params ServiceInstance[] instances) => _lists.OnNext(new("s", instances, 0, Freshness.Live));
}

[System.Text.Json.Serialization.JsonSerializable(typeof(Dictionary<string, string>))]
internal sealed partial class WeightJson : System.Text.Json.Serialization.JsonSerializerContext;
