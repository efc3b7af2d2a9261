using System.Net;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Server.Storage;
using Coordination.Testing;

namespace Coordination.Server.Tests.Hosting;

/// <summary>The server program on a small file system of its own, which fills up.</summary>
public sealed class RealDiskFullTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task On_a_real_disk_that_fills_up_no_write_fails_and_writes_come_back_when_something_is_deleted()
    {
        const long reserve = 4 << 20;
        await using ProgramProcess program = StartOnItsOwnDisk("size=32m", $"coordination.diskReserveInKb={reserve >> 10}", others: 16 << 20);
        IPEndPoint endpoint = Assert.IsType<IPEndPoint>(await program.ServesAsync());
        string inside = DiskOf(program);

        using RawClient client = await RawClient.ConnectAsync(endpoint, 30_000);
        int written = await WriteUntilRefusedAsync(client, 0);
        Assert.InRange(written, 50, 300);
        long free = new DriveInfo(inside).AvailableFreeSpace;
        // What may still go after the mark: a look's budget, what the client has in flight, and the log's zeros ahead of itself.
        const long after = (64 << 10) + (8 * 100_000) + (512 << 10);
        Assert.True(free >= reserve - after - 65_536, $"{free} bytes are left of a reserve of {reserve}");
        for (int session = 0; session < 20; session++)
        {
            using RawClient other = await RawClient.ConnectAsync(endpoint, 30_000);
            Assert.Equal(Value(session), (await other.ReadAsync($"/n{session}"))!);
        }

        File.Delete(Path.Combine(inside, "other"));
        await Eventually.HoldsAsync(
            async () => (await client.CreateAsync("/again", [1])).Header.Error == ErrorCode.Ok, Hang.Limit, () => program.Process.Output);
        Assert.True(await WriteUntilRefusedAsync(client, written) > 50);
        Assert.True(await program.Process.StopAsync(Hang.Limit));
        Assert.Equal(0, program.Process.ExitCode);
    }

    /// <summary>It is full of values that were replaced: a snapshot takes their place, though nothing is written that would make one due.</summary>
    [Fact]
    public async Task On_a_real_disk_that_fills_up_with_logs_writes_come_back_and_nobody_deletes_anything()
    {
        await using ProgramProcess program = StartOnItsOwnDisk("size=32m");
        IPEndPoint endpoint = Assert.IsType<IPEndPoint>(await program.ServesAsync());
        using RawClient client = await RawClient.ConnectAsync(endpoint, 30_000);
        Assert.Equal(ErrorCode.Ok, (await client.CreateAsync("/a", [])).Header.Error);
        for (int i = 0; i < 1000; i++)
            await Eventually.HoldsAsync(async () => await SetAsync(client, i) == ErrorCode.Ok, Hang.Limit, () => program.Process.Output);

        Assert.Equal(Value(999), (await client.ReadAsync("/a"))!);
        Assert.True(await program.Process.StopAsync(Hang.Limit));
        Assert.Equal(0, program.Process.ExitCode);
    }

    /// <summary>A snapshot takes more than it makes room for, and yet writes come back by it.</summary>
    [Fact]
    public async Task On_a_real_disk_that_a_log_fills_up_which_is_smaller_than_the_tree_writes_come_back_too()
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
        await Eventually.HoldsAsync(async () => await SetAsync(client, written) == ErrorCode.Ok, Hang.Limit, () => program.Process.Output);
        Assert.True(await program.Process.StopAsync(Hang.Limit));
        Assert.Equal(0, program.Process.ExitCode);
    }

    /// <summary>The present log could go on, but not the next one, nor the first of the next start.</summary>
    [Fact]
    public async Task On_a_real_disk_that_takes_no_more_files_writes_are_refused_until_it_does()
    {
        await using ProgramProcess program = StartOnItsOwnDisk("size=32m,nr_inodes=64");
        IPEndPoint endpoint = Assert.IsType<IPEndPoint>(await program.ServesAsync());
        using RawClient client = await RawClient.ConnectAsync(endpoint, 30_000);
        Assert.Equal(ErrorCode.Ok, (await client.CreateAsync("/a", [1])).Header.Error);

        // So much that a snapshot would make room, if it could be created.
        for (int i = 0; i < 20; i++)
            Assert.Equal(ErrorCode.Ok, await SetAsync(client, i));
        string others = Path.Combine(DiskOf(program), "others");
        Directory.CreateDirectory(others);
        Assert.Throws<IOException>(() =>
        {
            for (int i = 0; i < 64; i++)
                File.Create(Path.Combine(others, $"{i}")).Dispose();
        });

        await Eventually.HoldsAsync(async () => await SetAsync(client, 2) == ErrorCode.NotReadOnly, Hang.Limit, () => program.Process.Output);
        Assert.NotNull(await client.ReadAsync("/a"));
        Directory.Delete(others, recursive: true);
        await Eventually.HoldsAsync(async () => await SetAsync(client, 2) == ErrorCode.Ok, Hang.Limit, () => program.Process.Output);
        Assert.True(await program.Process.StopAsync(Hang.Limit));
        Assert.Equal(0, program.Process.ExitCode);
    }

    /// <summary>The program with a file system for its data, in a mount namespace that ends with it.</summary>
    /// <param name="disk">Options of the file system.</param>
    /// <param name="lines">Of the configuration.</param>
    /// <param name="others">Bytes that another program already uses, in the file <c>other</c>.</param>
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
