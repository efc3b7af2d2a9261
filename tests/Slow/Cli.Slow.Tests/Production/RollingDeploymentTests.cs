using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Production;

[Collection(nameof(Exclusive))]
public sealed class RollingDeploymentTests
{
    public static TheoryData<string> Releases => ["0.2.0", ReleasedFiles.Latest];

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task Ten_deployments_from_and_to_an_earlier_release_repeat_no_finished_run_and_miss_no_removal(string version)
    {
        string released = RepositoryRoot.Combine($"artifacts/release/{version}/ProductionApp/Coordination.ProductionApp");
        string current = ProductionEnsemble.CurrentApplication;
        Assert.True(File.Exists(released), $"Run eng/build-release.sh {version} ProductionApp.");
        await using var production = new ProductionEnsemble { RelaxesTimeouts = true };
        (ProductionApplication bystander, _) = await production.StartAsync();
        string[] versions = [released, current, current, released, current, current, current, released, current, current, current];
        List<string> finished = [];

        // Releases before 0.4.0 have no settings directory.
        await production.DeployAsync("orders", folder: "orders");
        ProductionApplication old = await production.StartApplicationAsync("orders", released, "--export", "true");
        string run = await RunOfAsync(old);
        foreach ((string before, string after) in versions.Zip(versions.Skip(1)))
        {
            ProductionApplication next = await production.StartApplicationAsync("orders", after, "--export", "true");
            await AssertRemovalArrivesAsync(old, next, bystander);
            await AssertRemovalArrivesAsync(next, old, bystander);
            Assert.True(await old.Process.StopAsync(Hang.Limit));
            Assert.DoesNotContain("fail: ", old.Process.Output, StringComparison.Ordinal);

            // Release 0.2.0 interrupts its run, which must then be repeated.
            bool isInterrupted = before == released && version == "0.2.0";
            if (!isInterrupted)
                finished.Add(run);

            string nextRun = await RunOfAsync(next);
            Assert.DoesNotContain(nextRun, finished);
            Assert.Equal(isInterrupted, nextRun == run);
            (old, run) = (next, nextRun);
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
