using System.Net;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Server.Storage;
using Coordination.Testing;

namespace Coordination.Server.Tests.Hosting;

/// <summary>Runs the server process on a small private file system, and fills that file system up.</summary>
public sealed class RealDiskFullTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task The_server_rejects_writes_while_free_disk_space_is_below_the_reserve_and_then_recovers()
    {
        const long reserve = 4 << 20;
        await using ProgramProcess program = StartOnItsOwnDisk("size=32m", $"coordination.diskReserveInKb={reserve >> 10}", others: 16 << 20);
        IPEndPoint endpoint = Assert.IsType<IPEndPoint>(await program.ServesAsync());
        string inside = DiskOf(program);

        using RawClient client = await RawClient.ConnectAsync(endpoint, 30_000);
        int written = await WriteUntilRefusedAsync(client, 0);
        Assert.InRange(written, 50, 300);
        long free = new DriveInfo(inside).AvailableFreeSpace;
        // Free space can drop below the reserve by the sum of: the bytes allowed between two space checks, the writes in flight, and the
        // log's preallocation.
        const long after = (64 << 10) + (8 * 100_000) + (512 << 10);
        Assert.True(free >= reserve - after - 65_536, $"{free} bytes are left of a reserve of {reserve}");
        for (int session = 0; session < 20; session++)
        {
            using RawClient other = await RawClient.ConnectAsync(endpoint, 30_000);
            Assert.Equal(Value(session), (await other.ReadAsync($"/n{session}"))!);
        }

        File.Delete(Path.Combine(inside, "other"));
        await Eventually.HoldsAsync(
            async () => (await client.CreateAsync("/again", [1])).Header.Error == ErrorCode.Ok, () => program.Process.Output);
        Assert.True(await WriteUntilRefusedAsync(client, written) > 50);
        Assert.True(await program.Process.StopAsync(Hang.Limit));
        Assert.Equal(0, program.Process.ExitCode);
    }

    /// <summary>
    /// The logs contain only overwritten values. To purge the logs, the server must take a snapshot earlier than it normally would.
    /// </summary>
    [Fact]
    public async Task A_server_whose_logs_fill_the_disk_accepts_writes_again_without_operator_action()
    {
        await using ProgramProcess program = StartOnItsOwnDisk("size=32m");
        IPEndPoint endpoint = Assert.IsType<IPEndPoint>(await program.ServesAsync());
        using RawClient client = await RawClient.ConnectAsync(endpoint, 30_000);
        Assert.Equal(ErrorCode.Ok, (await client.CreateAsync("/a", [])).Header.Error);
        for (int i = 0; i < 1000; i++)
            await Eventually.HoldsAsync(async () => await SetAsync(client, i) == ErrorCode.Ok, () => program.Process.Output);

        Assert.Equal(Value(999), (await client.ReadAsync("/a"))!);
        Assert.True(await program.Process.StopAsync(Hang.Limit));
        Assert.Equal(0, program.Process.ExitCode);
    }

    /// <summary>The snapshot is larger than the logs that it replaces, but writes must still resume.</summary>
    [Fact]
    public async Task The_server_recovers_from_a_full_disk_even_if_its_log_is_smaller_than_its_tree()
    {
        await using ProgramProcess program = StartOnItsOwnDisk("size=64m", $"coordination.diskReserveInKb={16 << 10}", others: 34 << 20);
        IPEndPoint endpoint = Assert.IsType<IPEndPoint>(await program.ServesAsync());
        using RawClient client = await RawClient.ConnectAsync(endpoint, 30_000);
        for (int i = 0; i < 80; i++)
            Assert.Equal(ErrorCode.Ok, (await client.CreateAsync($"/n{i}", Value(i))).Header.Error);
        Assert.Equal(ErrorCode.Ok, (await client.CreateAsync("/a", [])).Header.Error);

        int written = 0;
        ErrorCode error;
        while ((error = await SetAsync(client, written)) == ErrorCode.Ok)
            Assert.True(++written < 1000);
        Assert.Equal(ErrorCode.NotReadOnly, error);
        await Eventually.HoldsAsync(async () => await SetAsync(client, written) == ErrorCode.Ok, () => program.Process.Output);
        Assert.True(await program.Process.StopAsync(Hang.Limit));
        Assert.Equal(0, program.Process.ExitCode);
    }

    /// <summary>Without free inodes, the current log could still grow, but a log rollover or a restart could not create a file.</summary>
    [Fact]
    public async Task The_server_rejects_writes_while_the_disk_has_no_free_inodes()
    {
        await using ProgramProcess program = StartOnItsOwnDisk("size=32m,nr_inodes=64");
        IPEndPoint endpoint = Assert.IsType<IPEndPoint>(await program.ServesAsync());
        using RawClient client = await RawClient.ConnectAsync(endpoint, 30_000);
        Assert.Equal(ErrorCode.Ok, (await client.CreateAsync("/a", [1])).Header.Error);

        // Write enough that a snapshot would free space, if its file could be created.
        for (int i = 0; i < 20; i++)
            Assert.Equal(ErrorCode.Ok, await SetAsync(client, i));
        string others = Path.Combine(DiskOf(program), "others");
        Directory.CreateDirectory(others);
        Assert.Throws<IOException>(() =>
        {
            for (int i = 0; i < 64; i++)
                File.Create(Path.Combine(others, $"{i}")).Dispose();
        });

        await Eventually.HoldsAsync(async () => await SetAsync(client, 2) == ErrorCode.NotReadOnly, () => program.Process.Output);
        Assert.NotNull(await client.ReadAsync("/a"));
        Directory.Delete(others, recursive: true);
        await Eventually.HoldsAsync(async () => await SetAsync(client, 2) == ErrorCode.Ok, () => program.Process.Output);
        Assert.True(await program.Process.StopAsync(Hang.Limit));
        Assert.Equal(0, program.Process.ExitCode);
    }

    /// <summary>
    /// Starts the server with its data on a private tmpfs that has the mount options <paramref name="disk"/>. The file <c>other</c> takes
    /// up <paramref name="others"/> bytes of it, to simulate another program's data.
    /// </summary>
    private ProgramProcess StartOnItsOwnDisk(string disk, string lines = "", int others = 0)
    {
        string data = _directory.Combine("data");
        Directory.CreateDirectory(data);
        string[] unshare = Environment.IsPrivilegedProcess ? ["unshare", "--mount"] : ["unshare", "--map-root-user", "--mount"];
        return ProgramProcess.Start(
            _directory,
            $"coordination.diskReserveCheckMs=300\n{lines}",
            [.. unshare, "sh", "-c", $"mount -t tmpfs -o {disk} none \"$0\" && head -c {others} /dev/zero > \"$0/other\" && exec \"$@\"", data]);
    }

    private string DiskOf(ProgramProcess program) => $"/proc/{program.Process.Id}/root{_directory.Combine("data")}";

    private static async Task<int> WriteUntilRefusedAsync(RawClient client, int first)
    {
        const int window = 8;
        int accepted = 0;
        for (int sent = 0; ; sent++)
        {
            await client.SendAsync(OpCode.Create, RawRequests.Create($"/n{first + sent}", Value(first + sent)));
            if (sent < window)
                continue;

            RawReply reply = Assert.IsType<RawReply>(await client.ReadReplyAsync());
            if (reply.Header.Error == ErrorCode.Ok)
            {
                accepted++;
                continue;
            }

            Assert.Equal(ErrorCode.NotReadOnly, reply.Header.Error);
            for (int waiting = 0; waiting < window; waiting++)
                Assert.Equal(ErrorCode.NotReadOnly, Assert.IsType<RawReply>(await client.ReadReplyAsync()).Header.Error);
            return accepted;
        }
    }

    private static async Task<ErrorCode> SetAsync(RawClient client, int number) =>
        (await client.CallAsync(OpCode.SetData, new SetDataRequest("/a", Value(number), -1))).Header.Error;

    private static byte[] Value(int number) => [.. Enumerable.Repeat((byte)number, 100_000)];
}
