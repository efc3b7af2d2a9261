using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using System.Text.Json.Serialization;
using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

public abstract class SharedValueContract(RecipeFixture fixture) : RecipeContract(fixture)
{
    private const string Path = "/values/one";

    [Fact]
    public async Task An_unwritten_shared_value_returns_its_initial_value_and_only_one_first_write_succeeds()
    {
        await using ISharedValue<Price> local = _one.CreateSharedValue(Path, Prices.Default.Price, new Price("EUR", 1));
        await using ISharedValue<Price> remote = _two.CreateSharedValue(Path, Prices.Default.Price, new Price("EUR", 1));
        Versioned<Price> seen = await local.GetAsync();
        Versioned<Price> alsoSeen = await remote.GetAsync();
        Assert.Equal((new Price("EUR", 1), false), (seen.Value, seen.IsWritten));
        Assert.Null(await _one.TryGetAsync(Path));

        Versioned<Price>? written = await local.TrySetAsync(seen, new Price("EUR", 2));

        Assert.NotNull(written);
        Assert.Null(await remote.TrySetAsync(alsoSeen, new Price("EUR", 3)));
        Assert.Equal("""{"Currency":"EUR","Amount":2}"""u8.ToArray(), (await _two.TryGetAsync(Path))!.Data.ToArray());
        Assert.Equal(written, await remote.GetAsync());
    }

    [Fact]
    public async Task A_compare_and_set_with_an_old_version_changes_nothing()
    {
        await using ISharedValue<string> text = _one.CreateSharedText(Path);
        Versioned<string> first = await text.SetAsync("first");
        Versioned<string>? second = await text.TrySetAsync(first, "second");

        Assert.Null(await text.TrySetAsync(first, "third"));
        Assert.Equal("second", (await text.GetAsync()).Value);
        Assert.Equal(1, second!.Version);
        Assert.True(second.Revision > first.Revision);
    }

    [Fact]
    public async Task Concurrent_updates_are_all_applied()
    {
        const int each = 20;
        await using ISharedValue<int> local = _one.CreateSharedCount(Path, 100);
        await using ISharedValue<int> remote = _two.CreateSharedCount(Path, 100);

        await Task.WhenAll(new[] { local, remote, local, remote }.Select(value => Task.Run(async () =>
        {
            for (int i = 0; i < each; i++)
                await value.UpdateAsync(static n => n + 1);
        })));

        await _two.SyncAsync(Path);
        Assert.Equal(100 + (4 * each), (await remote.GetAsync()).Value);
    }

    [Fact]
    public async Task A_subscriber_receives_the_current_value_and_eventually_the_latest_one()
    {
        await using ISharedValue<string> local = _one.CreateSharedText(Path, "seed");
        await using ISharedValue<string> remote = _two.CreateSharedText(Path, "seed");
        Task<Versioned<string>> seed = remote.FirstAsync().Timeout(Hang.Limit).ToTask();
        Assert.Equal("seed", (await seed).Value);

        Task<Versioned<string>> last = remote.FirstAsync(static v => v.Value == "three").Timeout(Hang.Limit).ToTask();
        foreach (string value in new[] { "one", "two", "three" })
            await local.SetAsync(value);

        await last;
        await RecipeFixture.UntilAsync(
            () => Task.FromResult(remote.Current.Value == "three" && local.Current.Value == "three"), "both clients see the value");
        await _one.DeleteAsync(Path);
        await RecipeFixture.UntilAsync(() => remote.Current is { Value: "seed", IsWritten: false }, "the seed is back");
    }

    [Fact]
    public async Task The_change_stream_of_a_SharedValue_ends_on_disposal_but_not_on_session_loss_or_unreadable_data()
    {
        ISharedValue<int> count = _one.CreateSharedCount(Path);
        await count.SetAsync(7);
        await using IAsyncEnumerator<Versioned<int>> values = count.WatchAsync().GetAsyncEnumerator();
        await UntilAsync(values, 7);

        await Fixture.EndSessionAsync(_one);
        await _two.SetAsync(Path, "no count"u8.ToArray());
        await RecipeFixture.UntilAsync(
            async () => await Record.ExceptionAsync(async () => await count.GetAsync()) is UnreadableValueException,
            "GetAsync reports the unreadable value");
        await _two.SetAsync(Path, new byte[] { 0, 0, 0, 8 });
        await UntilAsync(values, 8);

        await count.DisposeAsync();
        while (await values.MoveNextAsync().AsTask().WaitAsync(Hang.Limit))
            Assert.Equal(8, values.Current.Value);
    }

    /// <summary>The serializer does not wrap an exception that a constructor throws.</summary>
    [Fact]
    public async Task A_value_rejected_by_the_target_types_constructor_is_reported_as_unreadable()
    {
        await _two.CreateAsync(Path, """{"Amount":-1}"""u8.ToArray(), new() { CreateParents = true });
        await using ISharedValue<Stock> stock = _one.CreateSharedValue(Path, Prices.Default.Stock, new Stock(0));
        Task<Versioned<Stock>> good = stock.FirstAsync(static v => v.Value.Amount == 5).Timeout(Hang.Limit).ToTask();
        await Assert.ThrowsAsync<UnreadableValueException>(async () => await stock.GetAsync());

        await _two.SetAsync(Path, """{"Amount":5}"""u8.ToArray());

        await good;
        await RecipeFixture.UntilAsync(() => stock.Current.Value.Amount == 5, "the valid value is read");
    }

    [Fact]
    public async Task Counters_of_several_processes_lose_no_addition()
    {
        const int each = 20;
        IDistributedCounter local = _one.CreateCounter(Path);
        IDistributedCounter remote = _two.CreateCounter(Path);
        Assert.Equal(0, await local.GetAsync());

        CounterResult[][] results = await Task.WhenAll(new[] { local, remote, local, remote }.Select(counter => Task.Run(async () =>
        {
            var own = new CounterResult[each];
            for (int i = 0; i < each; i++)
                own[i] = await counter.AddAsync(3);
            return own;
        })));

        Assert.Equal(
            Enumerable.Range(1, 4 * each).Select(static n => 3L * n),
            results.SelectMany(static r => r).Select(static r => r.Value).Order());
        await local.SetAsync(-42);
        Assert.Equal("FFFFFFFFFFFFFFD6", Convert.ToHexString((await _one.TryGetAsync(Path))!.Data.Span));
    }

    [Fact]
    public async Task Only_one_of_two_TrySet_calls_on_the_same_counter_version_succeeds()
    {
        IDistributedCounter counter = _one.CreateCounter(Path);
        await using ISharedValue<long> local = _one.CreateSharedLongCount(Path);
        await using ISharedValue<long> remote = _two.CreateSharedLongCount(Path);
        await counter.SetAsync(41);
        await _two.SyncAsync(Path);
        Versioned<long> seen = await local.GetAsync();
        Versioned<long> alsoSeen = await remote.GetAsync();
        Assert.Equal((41, 41), (seen.Value, alsoSeen.Value));

        Assert.NotNull(await local.TrySetAsync(seen, 1L << 40));

        Assert.Null(await remote.TrySetAsync(alsoSeen, 7));
        Assert.Equal((1L << 40) + 1, (await counter.AddAsync(1)).Value);
    }

    [Fact]
    public async Task A_counter_rejects_an_overflow_and_a_znode_written_with_another_CounterLayout()
    {
        IDistributedCounter narrow = _one.CreateCounter(Path, CounterLayout.Int32);
        await narrow.SetAsync(int.MaxValue);

        await Assert.ThrowsAsync<OverflowException>(async () => await narrow.AddAsync(1));
        Assert.Equal(int.MaxValue - 1, (await narrow.AddAsync(-1)).Value);
        await Assert.ThrowsAsync<UnreadableValueException>(async () => await _one.CreateCounter(Path).AddAsync(1));
        Assert.Equal("7FFFFFFE", Convert.ToHexString((await _one.TryGetAsync(Path))!.Data.Span));
    }

    /// <summary>Curator and release 0.10.0 create the parent as a container.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_value_has_its_seed_until_its_first_write_even_if_a_name_under_it_was_written(bool isContainer)
    {
        if (isContainer)
            await _one.CreateAsync(Path, default, new() { Kind = CreateKind.Container, CreateParents = true });
        await using ISharedValue<string> plan = _one.CreateSharedText(Path, "free");
        await using ISharedValue<string> acme = _one.CreateSharedText(Path + "/acme");
        Versioned<string> earlier = await plan.GetAsync();
        await acme.SetAsync("gold");

        Versioned<string> read = await plan.GetAsync();
        Assert.Equal(("free", false), (read.Value, read.IsWritten));
        Assert.NotNull(await plan.TrySetAsync(isContainer ? read : earlier, ""));
        Assert.Null(await plan.TrySetAsync(read, "late"));
        Assert.Equal("+", (await plan.UpdateAsync(static value => value + "+")).Value);
        Assert.Equal("gold", (await acme.GetAsync()).Value);
    }

    [Fact]
    public async Task An_update_and_a_watch_of_a_parent_start_from_its_seed()
    {
        await _one.CreateCounter(Path + "/acme").AddAsync(1);
        await using ISharedValue<ReadOnlyMemory<byte>> plan = _one.CreateSharedBytes(Path, new byte[] { 1 });

        Assert.Equal([1], (await plan.FirstAsync().Timeout(Hang.Limit).ToTask()).Value.ToArray());
        Assert.Equal([1, 2], (await plan.UpdateAsync(static old => (byte[])[.. old.Span, 2])).Value.ToArray());
    }

    [Fact]
    public async Task A_stored_empty_string_is_not_replaced_by_the_seed()
    {
        await _one.CreateAsync("/values/raw", default, new() { CreateParents = true });
        await using ISharedValue<string> raw = _one.CreateSharedText("/values/raw", "free");
        await using ISharedValue<string> set = _one.CreateSharedText("/values/set", "free");
        await using ISharedValue<string> updated = _one.CreateSharedText("/values/updated", "free");
        Versioned<string> written = await set.SetAsync("");
        await updated.UpdateAsync(static _ => "");
        await _one.CreateAsync("/values/set/acme");
        await _one.CreateAsync("/values/updated/acme");

        foreach (ISharedValue<string> value in (ISharedValue<string>[])[raw, set, updated])
            Assert.True(await value.GetAsync() is { Value: "", IsWritten: true }, value.Path.Value);
        Assert.NotNull(await set.TrySetAsync(written, "next"));
    }

    [Theory]
    [InlineData("20270001", CounterLayout.Int64, "--int64")]
    [InlineData("2027001\n", CounterLayout.Int64, "--int64")]
    [InlineData("-20270\r\n", CounterLayout.Int64, "--int64")]
    [InlineData("7", CounterLayout.Int64, "--int64")]
    [InlineData("2027", CounterLayout.Int32, "--int32")]
    [InlineData("202\n", CounterLayout.Int32, "--int32")]
    public async Task A_counter_that_was_created_as_text_is_refused_until_it_is_set(string text, CounterLayout layout, string option)
    {
        await _one.CreateAsync(Path, text, new() { CreateParents = true });
        IDistributedCounter counter = _one.CreateCounter(Path, layout);

        Assert.Contains(option, (await Assert.ThrowsAsync<UnreadableValueException>(() => counter.AddAsync(1).AsTask())).Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<UnreadableValueException>(() => counter.GetAsync().AsTask());

        Assert.Equal(text, (await _one.TryGetAsync(Path))!.ReadText());
        await counter.SetAsync(2027);
        Assert.Equal(2028, (await counter.AddAsync(1)).Value);
    }

    [Fact]
    public async Task Digits_that_replace_a_64_bit_count_are_refused()
    {
        await using ISharedValue<long> count = _one.CreateSharedLongCount(Path);
        await count.SetAsync(41);
        await _one.SetAsync(Path, "20270001");

        await Assert.ThrowsAsync<UnreadableValueException>(() => count.GetAsync().AsTask());
    }

    /// <summary>The bytes of 0x30303030 are the text "0000".</summary>
    [Theory]
    [InlineData(CounterLayout.Int32, 0x3030302F)]
    [InlineData(CounterLayout.Int32, 0x30303030)]
    [InlineData(CounterLayout.Int64, 0x30303030303030)]
    public async Task A_counter_whose_bytes_resemble_digits_keeps_counting(CounterLayout layout, long start)
    {
        IDistributedCounter set = _one.CreateCounter(Path, layout);
        IDistributedCounter added = _one.CreateCounter("/values/added", layout);
        await set.SetAsync(start);
        await added.AddAsync(start);

        for (int i = 1; i <= 2; i++)
            Assert.Equal((start + i, start + i), ((await set.AddAsync(1)).Value, (await added.AddAsync(1)).Value));
    }

    private static async Task UntilAsync(IAsyncEnumerator<Versioned<int>> values, int wanted)
    {
        do
            Assert.True(await values.MoveNextAsync().AsTask().WaitAsync(Hang.Limit));
        while (values.Current.Value != wanted);
    }
}

internal sealed record Price(string Currency, int Amount);

internal sealed record Stock
{
    public Stock(int amount)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(amount);
        Amount = amount;
    }

    public int Amount { get; }
}

[JsonSerializable(typeof(Price))]
[JsonSerializable(typeof(Stock))]
internal sealed partial class Prices : JsonSerializerContext;

public sealed class SharedValueInMemoryTests() : SharedValueContract(new FakeFixture());

public sealed class SharedValueOnEmbeddedServerTests() : SharedValueContract(new EmbeddedFixture());
