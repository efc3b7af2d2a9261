using Coordination.Client;
using NSubstitute;

namespace Coordination.Recipes.Tests;

/// <summary>What a stream of views cannot show: a znode that was there for a moment.</summary>
public sealed class DeletionGuardTests
{
    [Theory]
    [InlineData(null, true)]
    [InlineData(typeof(SessionLostException), true)]
    [InlineData(typeof(ObjectDisposedException), false)]
    [InlineData(typeof(OperationCanceledException), false)]
    public async Task It_tells_of_the_znode_s_end_and_of_the_session_s_and_of_nothing_else(Type? end, bool tells)
    {
        Task waiting = end is null
            ? Task.CompletedTask
            : Task.FromException(end == typeof(SessionLostException) ? new SessionLostException("over", "/node") : (Exception)Activator.CreateInstance(end, "over")!);
        ICoordinationClient client = Substitute.For<ICoordinationClient>();
#pragma warning disable CA2012 // The substitute notes the call; nobody awaits its result.
        client.WaitUntilDeletedAsync("/node", Arg.Any<CancellationToken>()).Returns(new ValueTask(waiting));
#pragma warning restore CA2012
        int told = 0;

        await new DeletionGuard(RecipeContext.Of(client), "/node", () => told++).WatchAsync(TestContext.Current.CancellationToken);

        Assert.Equal(tells ? 1 : 0, told);
    }
}
