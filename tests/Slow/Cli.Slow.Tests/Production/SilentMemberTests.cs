using System.Diagnostics;
using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Production;

[Collection(nameof(Exclusive))]
public sealed class SilentMemberTests
{
    [Fact]
    public async Task No_request_to_a_locked_endpoint_fails_while_each_member_in_turn_is_paused()
    {
        await using var production = new ProductionEnsemble();
        (ProductionApplication orders, ProductionApplication billing) = await production.StartAsync();
        string session = await orders.GetAsync("/session");
        await using CoordinationClient admin = production.Connect();
        await Task.WhenAll(TimeAsync(orders), TimeAsync(billing));

        foreach ((int id, RunningProcess member) in production.Members)
        {
            string address = production.ConnectionString.Split(',')[id - 1];
            ServerRole role = (await admin.GetEnsembleStatusAsync(new(), Cancellation)).Servers.Single(server => server.Address == address).Role;
            member.Signal(PosixSignalNumber.Stop);
            List<Task<double>> requests = [];
            for (int i = 0; i < 30; i++)
            {
                requests.AddRange(TimeAsync(orders), TimeAsync(billing));
                await Task.Delay(100, Cancellation);
            }

            TestReport.Line($"paused {role}: the longest request took {(await Task.WhenAll(requests)).Max():f2} s");
            member.Signal(PosixSignalNumber.Continue);
            await production.WaitForMembersAsync();
        }

        Assert.Equal(session, await orders.GetAsync("/session"));
    }

    private static async Task<double> TimeAsync(ProductionApplication application)
    {
        long start = Stopwatch.GetTimestamp();
        string[] bodies = await Task.WhenAll(application.GetAsync("/locked"), application.GetAsync($"/locked/{Guid.NewGuid()}"));
        Assert.Equal(["locked", "locked"], bodies);
        return Stopwatch.GetElapsedTime(start).TotalSeconds;
    }
}
