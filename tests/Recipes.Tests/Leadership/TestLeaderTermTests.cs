namespace Coordination.Recipes.Tests;

public sealed class TestLeaderTermTests
{
    [Fact]
    public async Task A_service_runs_without_a_server_until_the_term_is_lost()
    {
        await using var service = new WorkInstance.Sender();
        await using var term = new TestLeaderTerm();
        Task run = term.RunAsync(service);

        term.RequestEnd();
        Assert.True(await term.ConfirmAsync());
        Assert.False(run.IsCompleted);
        term.Lose();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => run);
        Assert.False(await term.ConfirmAsync());
    }
}
