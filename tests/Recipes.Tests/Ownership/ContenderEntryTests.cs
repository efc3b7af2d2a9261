using Coordination.Testing;

namespace Coordination.Recipes.Tests;

public sealed class ContenderEntryTests
{
    [Fact]
    public async Task An_entry_that_cannot_begin_frees_its_slot()
    {
        await using var fixture = new FakeFixture();
        var context = RecipeContext.Of(fixture.NewClient());
        var queue = new ContenderQueue(context, "/lock", QueueRules.Mutex(ContenderNaming.Curator));
        using var call = LockCall.Begin(context, RecipeNames.Latch, queue.Path, TimeSpan.Zero, outageTimeout: null, ticket: null, CancellationToken.None);
        var window = new EntryWindow();
        EntryWindow.Slot? slot = await window.TakeAsync(context, "/" + new string('a', EntryWindow.MaxBytes), default, default);
        using var label = WorkLabel.Enter(static _ => throw new InvalidOperationException(), request: "GET /");

        Assert.Throws<InvalidOperationException>(
            () => ContenderEntry.Begin(context, queue, slot!, call, context.LockIdentity, maximumHoldTime: null));

        Assert.NotNull(await window.TakeAsync(context, queue.Path, default, default).AsTask().WaitAsync(Testing.Hang.Limit));
    }
}
