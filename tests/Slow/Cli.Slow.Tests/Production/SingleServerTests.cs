using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Production;

/// <summary>Follows docs/production.md with one server.</summary>
[Collection(nameof(Exclusive))]
public sealed class SingleServerTests
{
    [Fact]
    public async Task One_server_is_backed_up_and_restarted_without_a_failed_request_and_passes_a_strict_check_until_its_members_change()
    {
        await using var production = new ProductionEnsemble();
        await production.FollowAsync("Start with one server");
        await production.FollowAsync("Add the applications");
        await production.PublishAsync("orders");
        await production.FollowAsync("Deploy them");
        ProductionApplication orders = await production.StartApplicationAsync("orders");
        string session = await orders.GetAsync("/session");

        await production.FollowAsync("Schedule a backup");
        Task restart = production.RestartMemberAsync(1);
        while (!restart.IsCompleted)
            Assert.Equal("locked", await orders.GetAsync("/locked/1"));
        await restart;

        Assert.Equal(session, await orders.GetAsync("/session"));
        Assert.Contains("only copy", await production.SucceedAsync("doctor", "--strict"), StringComparison.Ordinal);

        await production.SucceedAsync("members", "add", $"2=127.0.0.1:{LoopbackPort.Free()}:{LoopbackPort.Free()}:observer", "--force");
        await production.SucceedAsync("members", "remove", "2", "--force");
        Assert.Equal(ExitCodes.CheckFailed, (await production.RunAsync("doctor", "--strict")).ExitCode);
        await production.SucceedAsync("doctor", "--strict", "--allow-one-voter");
    }
}
