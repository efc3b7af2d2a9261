using System.Diagnostics;
using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Proof.Tests;

[Collection(nameof(Exclusive))]
public sealed class RestartedApplicationTests
{
    [Fact]
    public async Task A_restart_releases_the_lock_the_leadership_and_the_registration_on_three_TLS_members()
    {
        await using var production = new ProductionEnsemble { RelaxesTimeouts = true };
        await production.FollowAsync("Start the ensemble");
        await production.FollowAsync("Add the applications");
        await production.PublishAsync("orders");
        await production.PublishAsync("billing");
        await production.FollowAsync("Deploy them");
        await using CoordinationClient administrator = production.Connect();
        ProductionApplication application = await StartAsync();

        for (int round = 0; round < 3; round++)
        {
            long session = long.Parse(await application.GetAsync("/session"));
            await Eventually.HoldsAsync(async () => await CountOwnedAsync(administrator, session) == 3, () => application.Process.Output);
            application.Process.Kill();
            await application.Process.WaitForExitAsync(Cancellation);

            long restarted = Stopwatch.GetTimestamp();
            Task<ProductionApplication> starting = StartAsync();
            await Eventually.HoldsAsync(async () => await CountOwnedAsync(administrator, session) == 0, () => "The session is alive.");
            TimeSpan released = Stopwatch.GetElapsedTime(restarted);
            application = await starting;
            TestReport.Line($"restarted application: released after {released.TotalSeconds:f2} s, healthy after {Stopwatch.GetElapsedTime(restarted).TotalSeconds:f2} s");

            await application.Process.WaitForTextAsync($"Ended session 0x{session:x}", Hang.Limit, Cancellation);
            Assert.DoesNotContain("warn: Coordination.Client", application.Process.Output, StringComparison.Ordinal);
        }

        Task<ProductionApplication> StartAsync() => production.StartApplicationAsync("orders", null, "--Coordination:RecoveryDirectory", "recovery");
    }

    private static async Task<int> CountOwnedAsync(CoordinationClient client, long session)
    {
        int count = 0;
        foreach (string parent in (string[])["/apps/orders/locks/ledger", "/apps/orders/leaders/main", "/apps/:services/orders"])
        {
            try
            {
                foreach (string name in (await client.GetChildrenAsync(parent, Cancellation)).Names)
                    count += (await client.ExistsAsync($"{parent}/{name}", Cancellation))?.EphemeralOwner == session ? 1 : 0;
            }
            catch (ZnodeNotFoundException)
            {
                // A parent exists only while it is in use.
            }
        }

        return count;
    }
}
