using Coordination.Cli.Slow.Tests.Ensembles;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Production;

[Collection(nameof(Exclusive))]
public sealed class RollingDeploymentTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task No_write_fails_and_no_holders_overlap_while_the_members_and_instances_of_the_latest_release_are_upgraded(bool membersFirst)
    {
        await using var production = new ProductionEnsemble { RelaxesTimeouts = true, Tool = ReleasedBuild.Tool };
        await production.FollowAsync("Start the ensemble");
        await production.SucceedAsync("app", "add", "orders");
        await production.SucceedAsync("config", "set", "Prices:Vat", "19", "--app", "orders");
        await production.PublishAsync("orders");
        Directory.CreateDirectory(production.SecretOf("orders"));
        await production.DeployAsync("orders");
        ProductionApplication[] instances = await Task.WhenAll(
            production.StartApplicationAsync("orders", ReleasedBuild.Application), production.StartApplicationAsync("orders", ReleasedBuild.Application));
        await using var payments = new Payments(instances[0]);
        production.Tool = ProductionEnsemble.CurrentTool;

        await (membersFirst ? UpgradeMembersAsync() : UpgradeInstancesAsync());
        await (membersFirst ? UpgradeInstancesAsync() : UpgradeMembersAsync());

        async Task UpgradeMembersAsync()
        {
            foreach (int id in (int[])[1, 2, 3])
                await UnderLoadAsync(() => production.RestartMemberAsync(id));
        }

        async Task UpgradeInstancesAsync()
        {
            for (int i = 0; i < instances.Length; i++)
            {
                ProductionApplication old = instances[i];
                await UnderLoadAsync(async () => instances[i] = await production.StartApplicationAsync("orders"));
                await payments.MoveToAsync(instances[i]);
                await UnderLoadAsync(async () => Assert.True(await old.Process.StopAsync(Hang.Limit)));
            }
        }

        async Task UnderLoadAsync(Func<Task> step)
        {
            var rivals = new RivalRequests(instances);
            await using (rivals)
            {
                await rivals.ProgressAsync();
                await step();
                await Task.WhenAll(rivals.ProgressAsync(), payments.ProgressAsync());
            }

            Assert.Empty(rivals.Failures);
        }
    }

    [Fact]
    public async Task Ten_deployments_from_and_to_the_latest_release_repeat_no_finished_run_and_miss_no_removal()
    {
        (string released, string current) = (ReleasedBuild.Application, ProductionEnsemble.CurrentApplication);
        await using var production = new ProductionEnsemble { RelaxesTimeouts = true };
        (ProductionApplication bystander, _) = await production.StartAsync();
        string[] versions = [released, current, current, released, current, current, current, released, current, current, current];
        List<string> finished = [];

        ProductionApplication old = await production.StartApplicationAsync("orders", released, "--export", "true");
        string run = await RunOfAsync(old);
        foreach (string version in versions.Skip(1))
        {
            ProductionApplication next = await production.StartApplicationAsync("orders", version, "--export", "true");
            await AssertRemovalArrivesAsync(old, next, bystander);
            await AssertRemovalArrivesAsync(next, old, bystander);
            Assert.True(await old.Process.StopAsync(Hang.Limit));
            Assert.DoesNotContain("fail: ", old.Process.Output, StringComparison.Ordinal);

            finished.Add(run);
            (old, run) = (next, await RunOfAsync(next));
            Assert.DoesNotContain(run, finished);
        }
    }

    private static Task<string> RunOfAsync(ProductionApplication instance) =>
        instance.Process.WaitForLineAsync(static line => line.StartsWith("export started", StringComparison.Ordinal), Hang.Limit, Cancellation);

    private static async Task AssertRemovalArrivesAsync(ProductionApplication remover, params ProductionApplication[] readers)
    {
        string key = Guid.NewGuid().ToString("N");
        foreach (ProductionApplication reader in readers)
        {
            await Eventually.HoldsAsync(
                async () => await reader.GetAsync($"/cache/{key}/old") == await reader.GetAsync($"/cache/{key}/other"),
                static () => "The instance bypasses its cache.");
        }

        await remover.GetAsync($"/remove/{key}");
        foreach (ProductionApplication reader in readers)
            await reader.WaitForAsync($"/cache/{key}/new", "new");
    }
}
