using Coordination.Cli.Tests;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Ensembles;

public sealed class MemoryTests : IAsyncDisposable
{
    private const string Warning = "may not be able to take all of its clients";

    private readonly TestTool _tool = new();
    private readonly List<RawClient> _clients = [];

    public ValueTask DisposeAsync()
    {
        _clients.ForEach(static client => client.Dispose());
        return _tool.DisposeAsync();
    }

    [Fact]
    public async Task Status_and_doctor_warn_only_when_two_members_could_not_take_the_clients_of_three()
    {
        await using ProcessEnsemble ensemble = await StartAsync(members: 3, heapMiB: 192);

        await WatchAsync(ensemble, megabytes: 40);
        Assert.DoesNotContain(Warning, $"{await _tool.WaitForMembersAsync(3)}", StringComparison.Ordinal);

        await WatchAsync(ensemble, megabytes: 10);
        Assert.Contains(Warning, $"{await _tool.WaitForMembersAsync(3)}", StringComparison.Ordinal);
        await _tool.WaitForFindingAsync("client-memory warning", Warning);
    }

    [Fact]
    public async Task Children_of_one_parent_that_fill_the_tree_can_be_deleted()
    {
        await using ProcessEnsemble ensemble = await StartAsync(members: 1, heapMiB: 768);
        using RawClient client = await RawClient.ConnectAsync(ensemble.Members[0].Endpoint, 60_000);
        await client.CallAsync(OpCode.Create, new CreateRequest("/p", [], Acl.Open, CreateMode.Persistent));
        MultiOperation create = new(OpCode.Create, $"/p/{new string('n', 54)}", [], Acl.Open, CreateMode.PersistentSequential);
        for (int i = 0; i < 1150; i++)
            await client.CallAsync(OpCode.Multi, new MultiRequest([.. Enumerable.Repeat(create, 1000)]));
        await _tool.WaitForFindingAsync("memory error", "");

        CommandResult result = await _tool.RunAsync("rm", "-r", "/p", "--yes");

        Assert.True(result.ExitCode == ExitCodes.Success, result.Error);
        Assert.Equal("zookeeper", (await _tool.RunAsync("ls", "/")).Output.Trim());
    }

    private async Task<ProcessEnsemble> StartAsync(int members, int heapMiB)
    {
        ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(new()
        {
            Kinds = [.. Enumerable.Repeat(MemberKind.Current, members)],
            Environment = new Dictionary<string, string?> { ["DOTNET_GCHeapHardLimit"] = $"{(long)heapMiB << 20:x}" },
            Configuration = new Dictionary<string, string> { ["forceSync"] = "no" },
        });
        _tool.Variables["COORDINATION_SERVER"] = ensemble.ConnectionString;
        return ensemble;
    }

    /// <summary>Adds one client per megabyte to each member. Each watch needs 1,000 bytes.</summary>
    private async Task WatchAsync(ProcessEnsemble ensemble, int megabytes)
    {
        foreach (MemberProcess member in ensemble.Members.SelectMany(member => Enumerable.Repeat(member, megabytes)))
        {
            _clients.Add(await RawClient.ConnectAsync(member.Endpoint, 60_000));
            string[] paths = [.. Enumerable.Range(0, 1000).Select(i => $"/{_clients.Count}/{i}".PadRight(912, 'p'))];
            Assert.Equal(ErrorCode.Ok, (await _clients[^1].CallAsync(OpCode.SetWatches, new SetWatches(0, [], paths, []))).Header.Error);
        }
    }
}
