using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>What a recipe may conclude from a znode's version.</summary>
public sealed class VersionEvidenceTests : IAsyncDisposable
{
    private const string Path = "/value";

    private readonly FakeFixture _fixture = new();

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Fact]
    public async Task A_compare_and_set_refuses_a_version_that_has_wrapped_to_minus_one()
    {
        FakeClient client = _fixture.NewClient();
        Znode znode = await client.CreateAsync(Path, "old");
        _fixture.Tree.Restore(znode with { Stat = znode.Stat with { Version = -2 } });
        await using ISharedValue<string> value = client.CreateSharedText(Path);
        Versioned<string> wrapped = await value.SetAsync("kept");

        await Assert.ThrowsAsync<InvalidOperationException>(() => value.TrySetAsync(wrapped, "unchecked").AsTask());

        Assert.Equal("kept", _fixture.Tree.Find(Path)!.ReadText());
    }

    [Fact]
    public async Task An_addition_whose_reply_is_lost_is_not_repeated_after_another_client_has_added_to_it()
    {
        FakeClient client = _fixture.NewClient();
        IDistributedCounter other = _fixture.NewClient().CreateCounter(Path);
        await other.SetAsync(0);
        client.After = async (_, path, token) =>
        {
            client.After = null;
            await other.AddAsync(100, token);
            throw new OutcomeUnknownException("The reply was lost.", path);
        };

        Assert.Equal(CounterOutcome.Unknown, (await client.CreateCounter(Path).AddAsync(5)).Outcome);

        Assert.Equal(106, (await other.AddAsync(1)).After);
    }

    [Fact]
    public async Task A_node_whose_create_was_lost_does_not_delete_a_znode_that_another_client_has_set_to_the_same_data()
    {
        FakeClient client = _fixture.NewClient();
        FakeClient other = _fixture.NewClient();
        var readAgain = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        client.Before = async (step, path, token) =>
        {
            if (step == "get" && _fixture.Tree.Find(Path) is not null)
                readAgain.TrySetResult();
            if (step != "create")
                return;

            await other.CreateAsync(path, cancellationToken: token);
            await other.SetAsync(path, "same"u8.ToArray(), cancellationToken: token);
            throw new OutcomeUnknownException("The request was lost.", path);
        };

        await using (client.KeepNode(Path, "same"u8.ToArray(), new() { Ephemeral = false }))
            await readAgain.Task.WaitAsync(Hang.Limit);

        Assert.NotNull(_fixture.Tree.Find(Path));
    }
}
