using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>The names that the recipes refuse, and the similar ones that they accept.</summary>
public sealed class RefusedNameTests : LockCallers
{
    private RecipeContext Context => new(Log.Client, Logger, RecipeMetrics.Shared, Clock);

    public static TheoryData<string> Oversized { get; } = ["long", "long when encoded", "deep", "only slashes", "long and deep"];

    [Theory]
    [InlineData("lock", "/locks/%/orders/7", "CreateLockAt")]
    [InlineData("reader-writer", "/locks/%/orders/7", "CreateReaderWriterLockAt")]
    [InlineData("semaphore", "/locks/%/orders/7", "CreateSemaphoreAt")]
    [InlineData("composite", "/locks/%/orders/7", "CreateCompositeLockAt")]
    [InlineData("election", "/base/%/orders/7", "client's CreateLeaderLatch")]
    public void A_leading_slash_is_refused_with_the_path_that_it_used_to_mean(string recipe, string path, string method)
    {
        string message = Assert.Throws<ArgumentException>(() => Create(recipe, "/orders/7")).Message;

        Assert.Contains(path, message, StringComparison.Ordinal);
        Assert.Contains(method, message, StringComparison.Ordinal);
        Assert.NotNull(Create(recipe, "orders/7"));
        Assert.Empty(Messages(3009));
    }

    [Fact]
    public async Task Other_recipes_keep_the_path_of_a_name_with_a_leading_slash()
    {
        await ((IDistributedBarrier)Create("barrier", "/gate")).CloseAsync();

        Assert.NotNull(await Log.Other.ExistsAsync("/base/%/gate"));
        Assert.NotNull(Create("job lease", "/report"));
    }

    [Theory]
    [MemberData(nameof(Oversized))]
    public void An_oversized_name_is_refused_by_every_recipe_with_a_short_message(string kind)
    {
        string name = NameOf(kind);

        Assert.All(
            (string[])["lock", "reader-writer", "semaphore", "composite", "election", "job lease", "barrier"],
            recipe => Assert.InRange(Assert.Throws<ArgumentException>(() => Create(recipe, name)).Message.Length, 1, 400));
    }

    [Theory]
    [InlineData("long")]
    [InlineData("deep")]
    public void An_oversized_path_is_refused_too(string kind)
    {
        ZnodePath path = "/" + NameOf(kind);

        Assert.InRange(Assert.Throws<ArgumentException>(() => One.CreateLockAt(path)).Message.Length, 1, 400);
        Assert.Throws<ArgumentException>(() => Log.Client.CreateLeaderLatch(path));
        Assert.Throws<ArgumentException>(() => Log.Client.RegisterService(new() { Name = NameOf(kind), Id = "1", Address = "h", Port = 80 }));
    }

    [Fact]
    public void An_oversized_partition_name_is_skipped_and_one_with_a_leading_slash_is_kept()
    {
        var set = new PartitionSet([NameOf("long"), NameOf("deep"), "/eu"]);

        Assert.Equal(["/eu"], set.Keys);
        Assert.Equal(2, set.InvalidNames);
    }

    [Fact]
    public async Task The_longest_and_the_deepest_name_work()
    {
        await using IDistributedLockHandle longest = await One.CreateLock(new string('x', 1_000_000)).AcquireAsync();

        Assert.True(await longest.ConfirmAsync());
        Assert.NotNull(One.CreateSemaphore(Levels(1000, "order"), 2));
        Assert.Throws<ArgumentException>(() => One.CreateLock(Levels(1001, "a")));
    }

    [Fact]
    public async Task A_deadlock_is_still_named_after_a_name_was_too_long()
    {
        await using (await One.CreateLock("outer").AcquireAsync())
            await Assert.ThrowsAsync<ArgumentException>(async () => await One.CreateLock(NameOf("long")).AcquireAsync());

        Task[] calls = await StartRingAsync(Short, (Two, "a"), (One, "b"));

        Assert.Contains("Possible deadlock", await TimeOutAsync(calls[0], "b"), StringComparison.Ordinal);
        await calls[1].WaitAsync(Hang.Limit);
        Assert.All(Logger.Collector.GetSnapshot(), static record => Assert.InRange(record.Message.Length, 1, 1000));
    }

    private static string Levels(int count, string level) => string.Join('/', Enumerable.Repeat(level, count));

    private static string NameOf(string kind) => kind switch
    {
        "long" => new string('x', 1_100_000),
        "long when encoded" => new string('%', 400_000),
        "deep" => Levels(100_000, "a"),
        "only slashes" => new string('/', 2000),
        _ => Levels(1000, new string('x', 900)),
    };

    private object Create(string recipe, string name) => recipe switch
    {
        "lock" => One.CreateLock(name),
        "reader-writer" => One.CreateReaderWriterLock(name),
        "semaphore" => One.CreateSemaphore(name, 2),
        "composite" => One.CreateCompositeLock("other", name),
        "election" => new ElectionProvider(Context, "/base").CreateLeaderLatch(name),
        "job lease" => new JobLeaseProvider(Context, "/base").CreateJobLease(name),
        _ => new BarrierProvider(Context, "/base").CreateBarrier(name),
    };
}
