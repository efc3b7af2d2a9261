using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Production;

[Collection(nameof(Exclusive))]
public sealed class InstanceCrashTests
{
    [Fact]
    public async Task No_call_fails_after_one_of_three_instances_is_killed()
    {
        await using ProductionEnsemble production = new() { RelaxesTimeouts = true };
        await production.FollowAsync("Start the ensemble");
        await production.FollowAsync("Add the applications");
        await production.PublishAsync("orders");
        await production.PublishAsync("billing");
        await production.FollowAsync("Deploy them");
        ProductionApplication[] instances = await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => production.StartApplicationAsync("billing")));
        await using CoordinationClient admin = production.Connect();
        await Eventually.HoldsAsync(
            async () => (await admin.GetChildrenAsync("/apps/:services/billing", Cancellation)).Names.Count == 3,
            static () => "the instances did not register.");
        await CallAsync(6);

        instances[2].Process.Kill();
        await instances[2].Process.WaitForExitAsync(Cancellation);

        await CallAsync(200);
        await instances[0].Process.WaitForTextAsync("Cannot connect to instance", Hang.Limit, Cancellation);

        async Task CallAsync(int times)
        {
            for (int i = 0; i < times; i++)
                Assert.Equal("billing", await instances[0].GetAsync("/call/billing"));
        }
    }
}
