using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>The connection breaks at the n-th response of an acquisition, after the server has applied the request.</summary>
public sealed class LostReplyTests
{
    private const string Path = "/locks/lost-reply";

    /// <summary>
    /// Each case is the index of the lost response and a znode naming scheme. After the loss, the client finds its znode by name with
    /// Curator naming, and by a marker in the data with Medallion naming.
    /// </summary>
    public static MatrixTheoryData<int, ContenderNaming, bool> Cases => new([1, 2, 3, 4, 5, 6], [ContenderNaming.Curator, ContenderNaming.Medallion], [true, false]);

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task A_lost_reply_leaves_exactly_one_contender_which_holds_the_lock(int response, ContenderNaming naming, bool isStandard)
    {
        await using EmbeddedServer server = await FrozenTime.StartLockServerAsync(isStandard);
        await using FaultProxy proxy = FaultProxy.Start(server.ConnectionString);
        await using var observer = FrozenTime.CreateClient(server.ConnectionString);
        await using var client = FrozenTime.CreateClient(proxy.ConnectionString);
        await client.ConnectAsync();
        Task cut = proxy.OnFrame(FrameDirection.ToClient, response, FrameVerdict.Cut);

        await using IDistributedLockHandle handle = await client.CreateLock(Path, new() { Naming = naming }).AcquireAsync(Hang.Limit);

        // Standard requests get four responses: two parent creates, the create and the listing. A queue entry gets one. Any others are confirmations.
        Assert.True(cut.IsCompleted || response > (isStandard ? 4 : 1), "The acquisition lost no response.");
        await RecipeFixture.UntilAsync(
            async () =>
            {
                bool wasCut = cut.IsCompleted;
                return await handle.ConfirmAsync() && wasCut;
            },
            "the hold is confirmed after the lost response");
        string name = Assert.Single(await RecipeFixture.ChildrenAsync(observer, Path));
        Assert.Equal(naming == ContenderNaming.Medallion ? null : name, handle.HolderPath?.Name);
    }

    [Fact]
    public async Task Acquisitions_cancelled_during_an_outage_share_one_cleanup_that_deletes_all_their_znodes()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using FaultProxy proxy = FaultProxy.Start(server.ConnectionString);
        await using var observer = FrozenTime.CreateClient(server.ConnectionString);
        await using var client = FrozenTime.CreateClient(proxy.ConnectionString);
        await using IDistributedLockHandle held = await observer.CreateLock(Path).AcquireAsync(Hang.Limit);
        await client.ConnectAsync();
        proxy.BlackHole(FrameDirection.ToClient);

        using var enough = new CancellationTokenSource();
        Task[] attempts = [.. Enumerable.Range(0, 5).Select(_ => client.CreateLock(Path).AcquireAsync(cancellationToken: enough.Token).AsTask())];
        await RecipeFixture.UntilChildrenAsync(observer, Path, 1 + attempts.Length);
        await enough.CancelAsync();
        foreach (Task attempt in attempts)
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => attempt);

        Assert.Equal(1, client.PendingGuaranteedDeletes);
        proxy.Heal();
        await RecipeFixture.UntilChildrenAsync(observer, Path, 1);
        await RecipeFixture.UntilAsync(() => client.PendingGuaranteedDeletes == 0, "the search has ended");
    }
}
