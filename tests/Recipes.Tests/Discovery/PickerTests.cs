using System.Reactive.Subjects;
using System.Text;
using Coordination.Client;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>How instances are chosen, over lists made by hand.</summary>
public sealed class PickerTests : IDisposable
{
    private readonly Subject<ServiceSnapshot> _lists = new();
    private readonly FakeTimeProvider _time = new();

    public void Dispose() => _lists.Dispose();

    [Fact]
    public void A_sticky_picker_stays_until_its_instance_goes()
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
    public void The_least_busy_is_taken_and_equals_take_turns()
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

        // What is under way is remembered when the list changes.
        Publish("a", "b", "c", "d");
        Assert.Equal("d", picker.Pick()!.Id);
    }

    [Fact]
    public void Weights_are_kept_exactly_and_smoothly()
    {
        using ServicePicker picker = Picker(PickStrategy.Weighted);
        ServicePayload heavy = ServicePayload.FromObject(new() { ["weight"] = "3" }, WeightJson.Default.DictionaryStringString, "x.Y");
        Publish(Instance("a") with { Payload = heavy }, Instance("b"), Instance("c") with { Payload = ServicePayload.FromText("no object") });

        string picks = string.Concat(Enumerable.Range(0, 10).Select(_ => picker.Pick()!.Id));

        Assert.Equal((6, 2, 2), (picks.Count(static c => c == 'a'), picks.Count(static c => c == 'b'), picks.Count(static c => c == 'c')));
        Assert.DoesNotContain("aaa", picks, StringComparison.Ordinal);
    }

    [Fact]
    public void A_weight_of_zero_gets_nothing_unless_all_have_it()
    {
        using ServicePicker picker = Picker(PickStrategy.Weighted, static o => o.Weight = static i => i.Id == "a" ? 0 : i.Id == "b" ? 2 : 1);
        Publish("a", "b");
        Assert.All(Enumerable.Range(0, 10), _ => Assert.Equal("b", picker.Pick()!.Id));
        Publish("a");
        Assert.Equal("a", picker.Pick()!.Id);
    }

    /// <summary>Half a surrogate pair is JSON, and no text to .NET.</summary>
    [Fact]
    public void A_weight_that_cannot_be_read_counts_as_1_and_hides_nobody()
    {
        using ServicePicker picker = Picker(PickStrategy.Weighted);
        Publish(WithPayload("a", """{"weight":"\ud800"}"""), Instance("b"));

        Assert.Equal(["a", "b"], Enumerable.Range(0, 2).Select(_ => picker.Pick()!.Id).Order());
    }

    [Fact]
    public void Whom_Spring_Cloud_has_taken_out_of_service_is_not_called()
    {
        using ServicePicker picker = Picker(PickStrategy.RoundRobin);
        Publish(WithStatus("out", "OUT_OF_SERVICE"), WithStatus("a", "UP"), WithStatus("b", "up"), WithStatus("c", ""), Instance("d"));

        Assert.Equal(["a", "b", "c", "d"], Enumerable.Range(0, 4).Select(_ => picker.Pick()!.Id).Order());
        Publish(WithStatus("out", "OUT_OF_SERVICE"));
        Assert.Null(picker.Pick());
    }

    [Fact]
    public void Keys_stay_where_they_are_when_another_instance_comes_or_goes()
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

        // Fixed for ever: every process must agree, whatever its version.
        Assert.Equal(0x9eec2e60556af00eul, StableHash.Of("customer-7"));
    }

    [Fact]
    public async Task Who_waits_gets_the_instance_of_the_key_too()
    {
        using ServicePicker picker = Picker(PickStrategy.ConsistentHash);
        Task<ServiceInstance>[] waiting = [.. Enumerable.Range(0, 50).Select(i => picker.PickAsync($"customer-{i}").AsTask())];
        Publish("a", "b", "c", "d");

        ServiceInstance[] picks = await Task.WhenAll(waiting).WaitAsync(Hang.Limit);

        Assert.Equal(Enumerable.Range(0, 50).Select(i => picker.Pick($"customer-{i}")!.Id), picks.Select(static pick => pick.Id));
    }

    [Fact]
    public void One_hot_key_does_not_drown_its_instance()
    {
        using ServicePicker picker = Picker(PickStrategy.ConsistentHash);
        Publish("a", "b", "c", "d");

        IServiceCall[] calls = [.. Enumerable.Range(0, 400).Select(_ => picker.BeginCall("hot")!)];

        int most = calls.GroupBy(static c => c.Instance.Id).Max(static group => group.Count());
        Assert.InRange(most, 101, 126);
        Assert.Equal(4, calls.DistinctBy(static c => c.Instance.Id).Count());
    }

    [Fact]
    public void What_failed_is_left_out_for_a_while_unless_all_have()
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
    public void Senseless_options_are_refused()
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

/// <summary>Payloads of these tests.</summary>
[System.Text.Json.Serialization.JsonSerializable(typeof(Dictionary<string, string>))]
internal sealed partial class WeightJson : System.Text.Json.Serialization.JsonSerializerContext;
