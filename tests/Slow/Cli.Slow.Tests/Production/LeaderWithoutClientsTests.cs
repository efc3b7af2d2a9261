using System.Text.Json;
using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Production;

/// <summary>Runs the set-up of docs/production.md with <c>leaderServes=no</c>.</summary>
public sealed class LeaderWithoutClientsTests
{
    [Fact]
    public async Task The_commands_that_ask_the_leader_work_although_it_accepts_no_sessions()
    {
        int[] plainPorts = LoopbackPort.Free(3);
        await using var production = new ProductionEnsemble
        {
            RelaxesTimeouts = true,
            MemberArguments = id =>
            [
                "-DleaderServes=no", $"-DclientPort={plainPorts[id - 1]}", "-DclientPortAddress=127.0.0.1",
                "-D4lw.commands.whitelist=mntr,conf,isro",
            ],
        };
        await production.FollowAsync("Start the ensemble");
        await production.FollowAsync("Add the applications");
        await production.SucceedAsync("doctor");
        await production.SucceedAsync("backup", "first.snapshot");
        await using CoordinationClient client = production.Connect();
        SessionInfo session = await client.ConnectAsync(Cancellation);

        // With only a follower's AdminServer, that follower leads first, and then hands over to the target.
        int leader = await LeaderAsync(production);
        (int target, int asked) = ((leader % 3) + 1, ((leader + 1) % 3) + 1);
        JsonElement context = JsonElement.Parse(await File.ReadAllTextAsync(production.Directory.Combine("ensemble/context.json"), Cancellation));
        await production.SucceedAsync("transfer", $"{target}", "--admin", context.GetProperty("admin").ToString().Split(',')[asked - 1]);
        await production.WaitForMembersAsync();
        Assert.Equal(target, await LeaderAsync(production));
        await production.SucceedAsync("transfer", $"{leader}");
        await production.WaitForMembersAsync();

        Assert.Equal(session.Id, (await client.ConnectAsync(Cancellation)).Id);
        string[] answers = await Task.WhenAll(plainPorts.Select(static port => FourLetterWord.SendCommandAsync(port, "isro", Cancellation)));
        Assert.Equal(Enumerable.Range(1, 3).Select(id => id == leader ? "null" : "rw"), answers);
        ProcessResult alone = await production.RunAsync(
            "doctor", "--context", "production", "--server", production.ConnectionString.Split(',')[leader - 1], "--connect-timeout", "2s");
        Assert.Contains("Name a follower", alone.Output, StringComparison.Ordinal);
    }

    private static async Task<int> LeaderAsync(ProductionEnsemble production) =>
        JsonElement.Parse(await production.SucceedAsync("status", "--json")).GetProperty("leaderId").GetInt32();
}
