using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;

namespace Coordination.Recipes.Tests;

/// <summary>An error at a limit is short, and names the limit.</summary>
public sealed class LimitMessageTests : IAsyncLifetime
{
    private const int ShortMessage = 1000;

    private EmbeddedServer _server = null!;
    private CoordinationClient _client = null!;

    public async ValueTask InitializeAsync()
    {
        _server = await FrozenTime.StartServerAsync(new() { Configure = static options => options.MaxEphemeralBytes = 1024 });
        _client = FrozenTime.CreateClient(_server.ConnectionString);
    }

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task A_lock_beyond_the_sessions_limit_names_the_setting()
    {
        string name = new('a', 600);
        IDistributedLock second = _client.CreateLock($"/locks/{name}2");
        await using (await _client.CreateLock($"/locks/{name}1").AcquireAsync())
        {
            var refusal = await Assert.ThrowsAsync<CoordinationException>(() => second.AcquireAsync().AsTask());

            Assert.Equal(ErrorCode.BadArguments, refusal.Code);
            AssertShort(refusal, "coordination.maxEphemeralBytesPerSession");
        }

        await using IDistributedLockHandle held = await second.AcquireAsync();
    }

    [Fact]
    public async Task A_huge_queue_item_id_is_not_repeated_in_the_message()
    {
        QueuePlace place = new() { Id = string.Concat(Enumerable.Repeat("an id ", 350_000)) };
        IDistributedQueue queue = _client.CreateQueue("/queue", new() { Kind = QueueKind.Identified });

        var tooLarge = await Assert.ThrowsAsync<CoordinationException>(() => queue.PutAsync(default, place).AsTask());

        AssertShort(tooLarge, "MaxRequestSize (1048575)");
        Assert.Contains(place.Id, tooLarge.Path!.Value.Value, StringComparison.Ordinal);
        AssertShort(await Assert.ThrowsAsync<ArgumentException>(() => queue.PutAsync(default, place with { Id = place.Id + "\n" }).AsTask()), "not a valid");
        AssertShort(await Assert.ThrowsAsync<ArgumentException>(() => _client.CreateQueue("/fifo").PutAsync(default, place).AsTask()), "kind Fifo");
    }

    [Fact]
    public async Task Only_a_very_long_path_is_cut_in_a_message()
    {
        string usual = "/" + new string('a', 250), huge = "/" + new string('a', 500_000);

        AssertShort(await Assert.ThrowsAsync<ZnodeNotFoundException>(() => _client.SetAsync(usual, "").AsTask()), $"{usual} does not exist");
        AssertShort(await Assert.ThrowsAsync<ZnodeNotFoundException>(() => _client.SetAsync(huge, "").AsTask()), "... does not exist");
        AssertShort(await Assert.ThrowsAsync<ZnodeNotFoundException>(() => _client.CreateAsync(huge + "/b").AsTask()), "... does not exist");
    }

    [Theory]
    [InlineData(250, "a does not exist")]
    [InlineData(200_000, "... does not exist")]
    public async Task Only_a_very_long_parent_is_cut_in_a_transactions_message(int length, string expected)
    {
        IZnodeTransaction transaction = _client.BeginTransaction().Create($"/{new string('a', length)}/b", "");

        AssertShort(await Assert.ThrowsAsync<ZnodeNotFoundException>(() => transaction.CommitAsync().AsTask()), expected);
    }

    [Fact]
    public void A_deep_name_has_a_lower_limit_and_the_message_says_why()
    {
        var locks = new DistributedLockProvider(RecipeContext.Of(_client), new());
        string longest = string.Join('/', Enumerable.Repeat(new string('a', 63), 1000)) + "a";

        Assert.NotNull(locks.CreateLock(longest));
        AssertShort(Assert.Throws<ArgumentException>(() => locks.CreateLock(longest + "a")), "64001 bytes in 1000 level(s), and the limit is 64000");
    }

    private static void AssertShort(Exception error, string text)
    {
        Assert.InRange(error.Message.Length, 1, ShortMessage);
        Assert.Contains(text, error.Message, StringComparison.Ordinal);
    }
}
