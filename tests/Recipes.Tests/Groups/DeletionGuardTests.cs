using Coordination.Client;
using NSubstitute;

namespace Coordination.Recipes.Tests;

/// <summary><c>DeletionGuard</c> detects the deletion of a short-lived znode, which a watch stream can miss.</summary>
public sealed class DeletionGuardTests
{
    [Theory]
    [InlineData(null, true)]
    [InlineData(typeof(SessionLostException), true)]
    [InlineData(typeof(ObjectDisposedException), false)]
    [InlineData(typeof(OperationCanceledException), false)]
    public async Task DeletionGuard_invokes_its_callback_only_if_the_znode_is_deleted_or_the_session_is_lost(Type? end, bool notifies)
    {
        Task waiting = end is null
            ? Task.CompletedTask
            : Task.FromException(end == typeof(SessionLostException) ? new SessionLostException("over", "/node") : (Exception)Activator.CreateInstance(end, "over")!);
        ICoordinationClient client = Substitute.For<ICoordinationClient>();
#pragma warning disable CA2012 // The substitute records the call; its result is not awaited.
        client.WaitUntilDeletedAsync("/node", Arg.Any<CancellationToken>()).Returns(new ValueTask(waiting));
#pragma warning restore CA2012
        int reported = 0;

        await new DeletionGuard(RecipeContext.Of(client), "/node", () => reported++).WatchAsync(TestContext.Current.CancellationToken);

        Assert.Equal(notifies ? 1 : 0, reported);
    }
}
