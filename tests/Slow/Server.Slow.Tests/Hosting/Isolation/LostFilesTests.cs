using Coordination.Protocol;
using Coordination.Server.Tests.Storage;
using Coordination.Testing;
using static Coordination.Server.Tests.Hosting.Isolation.IsolationRun;

namespace Coordination.Server.Tests.Hosting.Isolation;

/// <summary>Tests data directory faults that a member handles without the other members.</summary>
public sealed class LostFilesTests
{
    [Fact]
    public async Task A_member_with_an_unparsable_snapshot_uses_an_older_one_and_keeps_its_vote()
    {
        await using IsolationRun run = new();
        await run.ServeAsync(run[1], run[2]);
        await run.WriteAsync(run[1], "a");
        await StopAsync(run[1]);
        await run[2].KillAsync();
        MemberFiles files = new(run[1]);
        string snapshot = files.WriteSnapshotAfter("/a100");
        SealedSnapshot.Replace(snapshot, "/zookeeper/quota", "/zookeepex/quota");

        await run.ServeAsync(run[1], run[2]);

        await run.HaveAllWritesAsync(run[1], run[2]);
        Assert.Contains($"Snapshot '{snapshot}' cannot be read", run[1].Process.Output, StringComparison.Ordinal);
        Assert.False(Directory.Exists(files.Quarantine));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_member_whose_directory_was_deleted_exits_without_acknowledging_a_write(bool isLeader)
    {
        await using IsolationRun run = new();
        MemberProcess leader = await run.ServeAsync(run[1], run[2]);
        MemberProcess victim = isLeader ? leader : run[3 - (int)leader.Id];
        await run.WriteAsync(leader, "a", 20);
        using RawClient client = await RawClient.ConnectAsync(leader.Endpoint);

        Directory.Move(victim.DataDirectory, victim.DataDirectory + ".deleted");
        Directory.Delete(victim.DataDirectory + ".deleted", recursive: true);

        await Assert.ThrowsAsync<IOException>(() => client.CallAsync(OpCode.Create, RawRequests.Create("/after", [])));
        Assert.Equal(10, await run.ExitCodeAsync(victim));
        Assert.Contains("was deleted, moved or replaced", victim.Process.Output, StringComparison.Ordinal);
    }
}
