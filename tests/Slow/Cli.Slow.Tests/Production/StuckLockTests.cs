using System.Text.Json;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Production;

public sealed class StuckLockTests : IAsyncDisposable
{
    private readonly ProductionEnsemble _production = new() { RelaxesTimeouts = true };

    [Fact]
    public async Task Everyone_can_find_a_stuck_request_and_a_person_with_full_access_can_end_it()
    {
        StuckRequest incident = await StuckRequest.StartAsync(_production);

        string listed = await _production.SucceedAsync("locks", "--json", "--context", StuckRequest.ReadOnlyContext);
        JsonElement holder = JsonSerializer.Deserialize<JsonElement>(listed).EnumerateArray()
            .Single(static found => found.GetProperty("path").GetString() == StuckRequest.Lock).GetProperty("holders")[0];
        Assert.Equal(
            [incident.Instance, "Coordination.ProductionApp", StuckRequest.Work, incident.Trace],
            ((string[])["identity", "application", "work", "traceId"]).Select(name => holder.GetProperty(name).GetString()));
        string[] command = ["break-lock", StuckRequest.Lock, "--token", holder.GetProperty("fencingToken").GetString()!, "--yes", "--context"];

        Assert.Equal(ExitCodes.AccessDenied, (await _production.RunAsync([.. command, StuckRequest.ReadOnlyContext])).ExitCode);
        Assert.True(await incident.IsRefusedAsync());
        await _production.SucceedAsync([.. command, StuckRequest.FullContext]);

        Assert.Contains("The lock was lost.", await incident.EndAsync(), StringComparison.Ordinal);
    }

    public ValueTask DisposeAsync() => _production.DisposeAsync();
}
