using System.Text.Json;
using Coordination.Cli.Slow.Tests.Ensembles;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Production;

[Collection(nameof(Exclusive))]
public sealed class StuckLockOnHostsTests
{
    [Fact]
    public async Task A_stuck_request_can_be_ended_on_named_hosts_with_default_timeouts_while_a_member_is_down()
    {
        await using NamedHosts hosts = await NamedHosts.CreateAsync();
        hosts.ServerArguments = [];
        await hosts.InitAsync(members: 3);
        await hosts.SucceedAsync("app add orders");
        await hosts.SucceedAsync("cert issue support --read-only");
        await hosts.SucceedAsync("cert issue operator --full");
        ProductionApplication holder = await hosts.StartApplicationAsync("orders");
        ProductionApplication caller = await hosts.StartApplicationAsync("orders");
        Task<(bool IsSuccess, string Body)> hanging = holder.SendAsync("/shows/7?hangs=true");
        await Eventually.HoldsAsync(async () => (await hosts.SucceedAsync("locks")).Contains(StuckRequest.Work, StringComparison.Ordinal), hosts.ToString);

        await hosts.KillAsync(2);
        await Eventually.HoldsAsync(
            async () => !(await caller.SendAsync("/shows/7")).IsSuccess && caller.Process.Output.Contains("held it throughout", StringComparison.Ordinal),
            () => caller.Process.Output);
        RunningProcess listing = await hosts.RunAsync($"locks --json --context {StuckRequest.ReadOnlyContext}");
        JsonElement stuck = JsonElement.Parse(listing.Output).EnumerateArray()
            .Single(static found => found.GetProperty("path").GetString() == StuckRequest.Lock).GetProperty("holders")[0];
        string command = $"break-lock {StuckRequest.Lock} --token {stuck.GetProperty("fencingToken")} --yes --context";
        await hosts.ExpectAsync(ExitCodes.AccessDenied, $"{command} {StuckRequest.ReadOnlyContext}");
        Assert.False(hanging.IsCompleted);
        await hosts.SucceedAsync($"{command} {StuckRequest.FullContext}");

        Assert.Contains("The lock was lost.", (await hanging.WaitAsync(Hang.Limit)).Body, StringComparison.Ordinal);
        Assert.True((await caller.SendAsync("/shows/7")).IsSuccess);
    }
}
