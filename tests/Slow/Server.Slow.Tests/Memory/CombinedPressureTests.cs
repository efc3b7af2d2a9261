using System.Net;
using Coordination.Protocol;
using Coordination.Server.Slow.Tests;
using Coordination.Server.Slow.Tests.Liveness;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Tests.Memory;

/// <summary>One host uses up every part of a member's memory at once, while clients on another host keep working.</summary>
[Collection(nameof(Exclusive))]
public sealed class CombinedPressureTests(ITestOutputHelper output) : IAsyncDisposable
{
    private const int ValueSize = 300_000;
    private const string UnreadLimitEvent = "maxTotalUnreadBytes";

    private static readonly IPAddress LeakingHost = IPAddress.Parse("127.0.0.2");

    private readonly ClientFleet _fleet = new(receiveBuffer: 16 << 10);
    private CappedServers? _servers;

    public async ValueTask DisposeAsync()
    {
        _fleet.Dispose();
        if (_servers is not null)
        {
            // A member logs the reason for a failure only after it has closed its connections. A graceful stop flushes that log.
            await Task.WhenAll(_servers.Members.Where(static member => !member.IsPaused).Select(static member => member.StopAsync()));
            output.WriteLine(_servers.ToString());
            await _servers.DisposeAsync();
        }
    }

    [Theory]
    [InlineData(192, false, true, Traits = ["Category", "Gate"])]
    [InlineData(192, true, true)]
    [InlineData(192, true, false)]
    [InlineData(768, false, true)]
    public async Task A_member_under_every_kind_of_pressure_takes_over_the_locks_of_a_failed_one(int heapMiB, bool usesTls, bool leads)
    {
        CappedServers servers = _servers = await CappedServers.StartAsync(3, heapMiB, settings: _fleet.Configure(usesTls));
        int leader = await servers.ServeAsync();
        MemberProcess pressed = servers.Members[leads ? leader : (leader + 1) % 3];
        MemberProcess failing = servers.Members[(leader + 2) % 3];
        RawClient holder = await _fleet.ConnectAsync(failing, IPAddress.Loopback);
        Assert.Equal(ErrorCode.Ok, (await holder.CreateAsync("/held", [], CreateMode.Ephemeral)).Header.Error);

        await PressAsync(pressed);
        await failing.KillAsync();

        RawClient resumed = await _fleet.ConnectAsync(pressed, IPAddress.Loopback, holder.Session);
        RawClient waiter = await _fleet.ConnectAsync(pressed, IPAddress.Loopback);
        RawReply held = await waiter.CallAsync(OpCode.Exists, new ExistsRequest("/held", Watch: true));
        Assert.Equal(holder.Session.SessionId, held.As<ExistsResponse>().Stat.EphemeralOwner);
        await resumed.CallAsync(OpCode.Delete, new DeleteRequest("/held", -1));
        Assert.Equal(WellKnownXid.Notification, (await waiter.ReadReplyAsync())?.Header.Xid);
        Assert.Equal(ErrorCode.Ok, (await waiter.CreateAsync("/held", [], CreateMode.Ephemeral)).Header.Error);
        Assert.Equal(leader, await servers.ServeAsync());
    }

    [Fact]
    public async Task A_member_that_was_under_every_kind_of_pressure_can_load_a_snapshot()
    {
        CappedServers servers = _servers = await CappedServers.StartAsync(3, heapMiB: 192, settings: _fleet.Configure(usesTls: true));
        int leader = await servers.ServeAsync();
        MemberProcess pressed = servers.Members[(leader + 1) % 3];
        RawClient writer = await _fleet.ConnectAsync(servers.Members[leader], IPAddress.Loopback);
        await PressAsync(pressed);
        long before = await servers.MonitorAsync(leader, "zk_snap_count");

        pressed.Pause();
        await OverwriteAsync(writer, values: 100);
        pressed.Resume();
        await OverwriteAsync(writer, values: 100);

        Assert.Equal(leader, await servers.ServeAsync());
        Assert.True(await servers.MonitorAsync(leader, "zk_snap_count") > before);
        Assert.DoesNotMatch("OutOfMemory|Insufficient memory", pressed.Process.Output);
        Report(pressed, "a snapshot from the leader");
    }

    /// <summary>While the disk stalls, a snapshot keeps the old value of every znode, and log entries wait in memory.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_member_under_every_kind_of_pressure_survives_a_disk_that_stalls(bool leads)
    {
        CappedServers servers = _servers = await CappedServers.StartAsync(3, heapMiB: 192, settings: _fleet.Configure(usesTls: true));
        int leader = await servers.ServeAsync();
        MemberProcess pressed = servers.Members[leads ? leader : (leader + 1) % 3];
        RawClient writer = await _fleet.ConnectAsync(pressed, IPAddress.Loopback);
        int values = await PressAsync(pressed);

        await using (await pressed.DelayAsync("pwrite64", TimeSpan.FromSeconds(1), when: "10+130"))
        {
            for (int round = 0; round < 3; round++)
                await OverwriteAsync(writer, values);
        }

        Assert.Equal(leader, await servers.ServeAsync());
        Assert.DoesNotMatch("OutOfMemory|Insufficient memory", pressed.Process.Output);
    }

    private static async Task OverwriteAsync(RawClient writer, int values)
    {
        byte[] value = new byte[ValueSize];
        for (int i = 0; i < 3 * values; i++)
            Assert.Equal(ErrorCode.Ok, (await writer.CallAsync(OpCode.SetData, new SetDataRequest($"/n{i % values}", value, -1))).Header.Error);
    }

    private void Report(MemberProcess member, string cause) => output.WriteLine(
        $"With {cause}: {File.ReadLines($"/proc/{member.Process.Id}/status").Single(static line => line.StartsWith("RssAnon", StringComparison.Ordinal))}");

    /// <returns>The number of znodes that fill the tree.</returns>
    private async Task<int> PressAsync(MemberProcess member)
    {
        RawClient writer = await _fleet.ConnectAsync(member, LeakingHost);
        int values = await writer.FillTreeAsync(ValueSize);
        Report(member, "a full tree");
        for (int i = 0; i < 20; i++)
            await (await _fleet.ConnectAsync(member, LeakingHost)).LeakWatchesAsync(restores: false);
        Report(member, "leaked watches");

        List<RawClient> leaked = [];
        await Assert.ThrowsAnyAsync<IOException>(async () =>
        {
            while (leaked.Count < 15_000)
                leaked.Add(await _fleet.ConnectAsync(member, LeakingHost));
        });
        Report(member, $"{leaked.Count} leaked sessions");

        // An incomplete request keeps its receive buffer.
        foreach (RawClient client in leaked.Skip(300))
            await client.SendBytesAsync(new byte[] { 0, 0, 1, 0, 0 });
        Report(member, "incomplete requests");

        using FrameBuffer reads = new();
        for (int i = 0; i < 30; i++)
            RawClient.WriteFrame(reads, i + 1, OpCode.GetData, new GetDataRequest("/n0", Watch: false));
        foreach (RawClient client in leaked.Take(300))
            await client.SendBytesAsync(reads.WrittenMemory);
        for (int round = 0; !member.HasLogged(UnreadLimitEvent); round++)
        {
            Assert.True(round < 100, "The unread responses never reached their limit.");
            await OverwriteAsync(writer, values);
        }

        Report(member, "unread responses and snapshots");

        // These connections send the header of a TLS record, and no more.
        for (int i = 0; _fleet.UsesTls && i < 15_000; i++)
            await (await _fleet.DialAsync(member, LeakingHost)).SendBytesAsync(new byte[] { 0x16, 3, 1, 8, 0 });
        await OverwriteAsync(writer, values);
        Report(member, "incomplete handshakes");
        return values;
    }
}
