using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Server.Tests.Hosting;

/// <summary>
/// Uses strace to make system calls of the server process fail. The server must exit with code 10, acknowledge nothing after the failure,
/// and recover every acknowledged write at its next start.
/// </summary>
public sealed class InjectedFaultTests : IDisposable
{
    private static readonly (string Call, string Error, int Span)[] Faults =
    [
        ("fdatasync", "EIO", 60), ("fsync", "EIO", 12), ("pwrite64", "ENOSPC", 90), ("rename", "EIO", 5), ("fdatasync", "ENOSPC", 60),
        ("ftruncate", "EIO", 8), ("pwrite64", "EIO", 90), ("fsync", "ENOSPC", 12),
    ];

    // Disables the runtime's write-xor-execute protection. That feature maps memory through a file, and the injected failure could hit that
    // file's ftruncate.
    private const string WithoutFilesOfTheRuntime = "DOTNET_EnableWriteXorExecute=0";

    private readonly TempDirectory _directory = new();
    private readonly List<long> _acknowledged = [];

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task A_failed_system_call_stops_the_server_before_another_write_is_acknowledged()
    {
        Peers.Require(Peer.Strace);
        await StartAndEndAsync();
        int rounds = TestScale.Of(4, 8, 80);
        int seed = TestSeed.Value;
        Random random = new(seed);
        for (int round = 0; round < rounds; round++)
        {
            (string call, string error, int span) = Faults[round % Faults.Length];
            await FailAsync(call, error, 1 + random.Next(span), $"round {round} of seed {seed}");
        }

        Assert.True(_acknowledged.Count > 0);
    }

    /// <summary>
    /// The kernel reports a writeback error only once, so the server must stop at once: a later fsync would falsely succeed.
    /// </summary>
    [Fact]
    public async Task A_writeback_error_in_a_snapshot_stops_the_server()
    {
        Peers.Require(Peer.Strace);
        await StartAndEndAsync(largeZnodes: 8);
        await FailAsync("sync_file_range", "ENODATA", 1, "in a snapshot of 800 kB");
    }

    [Fact]
    public async Task A_transaction_costs_one_write_and_one_fsync_and_no_file_resize()
    {
        Peers.Require(Peer.Strace);
        await StartAndEndAsync();
        string trace = _directory.Combine("trace");
        const int count = 50;
        await using (ProgramProcess server = ProgramProcess.Start(
            _directory, "preAllocSize=1024", Peers.Strace, "-f", "--seccomp-bpf", "-qq", "-y", "-o", trace, "-e", "trace=pwrite64,fdatasync,fsync,ftruncate"))
        {
            using RawClient client = await RawClient.ConnectAsync(Assert.IsType<IPEndPoint>(await server.ServesAsync()), 30_000);
            for (int i = 0; i < count; i++)
                Assert.Equal(ErrorCode.Ok, (await client.CreateAsync($"/one-{i}", new byte[100])).Header.Error);
            server.Process.Signal(PosixSignalNumber.Kill);
            await server.ExitCodeAsync();
        }

        // A log file is renamed after its first record. Count only the calls on the newest log file after that rename, because startup also
        // fsyncs the previous log.
        string[] calls = [.. (await File.ReadAllLinesAsync(trace, TestContext.Current.CancellationToken))
            .Where(static line => line.Contains("/version-2/log.", StringComparison.Ordinal))];
        string written = LogOf(calls.Last(static line => line.Contains("pwrite64(", StringComparison.Ordinal)));
        calls = [.. calls.Where(line => LogOf(line) == written)];
        Assert.Equal(count, calls.Count(static line => line.Contains("fdatasync(", StringComparison.Ordinal)));
        Assert.Equal(count, calls.Count(static line => line.Contains("pwrite64(", StringComparison.Ordinal)));
        Assert.Equal(2 * count, calls.Length);
    }

    private static string LogOf(string call) => Path.GetFileName(call[(call.IndexOf('<', StringComparison.Ordinal) + 1)..call.IndexOf('>', StringComparison.Ordinal)]);

    private async Task FailAsync(string call, string error, int when, string where)
    {
        string trace = _directory.Combine("trace");
        string what = $"{call} number {when.ToString(CultureInfo.InvariantCulture)} fails with {error}, {where}";
        await using (ProgramProcess server = ProgramProcess.Start(
            _directory, "snapCount=20", Peers.Strace, "-f", "--seccomp-bpf", "-qq", "-y", "-o", trace, "-E", WithoutFilesOfTheRuntime,
            "-e", "trace=fdatasync,fsync,sync_file_range,pwrite64,rename,ftruncate,sendto,sendmsg,write,writev",
            "-e", $"inject={call}:error={error}:when={when}"))
        {
            if (await server.ServesAsync() is { } endpoint)
                await WriteUntilClosedAsync(endpoint);
            Assert.True(await server.ExitCodeAsync() == 10, $"{what}: exit code {server.Process.ExitCode}\n{server.Process.Output}\n{server.Process.Error}");
        }

        await RequireSilenceAsync(trace, what);
        await VerifyAsync(what);
    }

    private async Task WriteUntilClosedAsync(IPEndPoint endpoint)
    {
        try
        {
            using RawClient client = await RawClient.ConnectAsync(endpoint, 30_000);
            while (_acknowledged.Count < 100_000)
            {
                await client.SendAsync(OpCode.Create, RawRequests.Create("/w/n-", [1], CreateMode.PersistentSequential));
                if (await client.ReadReplyAsync() is not { } reply)
                    return;

                Assert.Equal(ErrorCode.Ok, reply.Header.Error);
                _acknowledged.Add(reply.Header.Zxid);
            }
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            // The server has exited.
        }
    }

    /// <summary>
    /// Asserts that the server sends nothing after a system call on the log fails. Only one request is in flight, so a later send cannot be
    /// the reply to an earlier write. strace counts calls per thread, so the injected failure may miss the log, in which case there is
    /// nothing to check.
    /// </summary>
    private static async Task RequireSilenceAsync(string trace, string what)
    {
        string[] lines = await File.ReadAllLinesAsync(trace, TestContext.Current.CancellationToken);
        Assert.True(Array.Exists(lines, IsInjected), $"{what}: the failure was never injected");

        // Ignore failed calls that only free the space of a purged log, because no reply depends on them.
        int failed = Array.FindIndex(lines, line => IsInjected(line) && Whole(line) is var call
            && call.Contains("log.", StringComparison.Ordinal) && !call.Contains("(deleted)", StringComparison.Ordinal));
        if (failed < 0)
            return;

        string? sent = lines.Skip(failed).FirstOrDefault(static line =>
            (line.Contains("<socket:", StringComparison.Ordinal) || line.Contains("<TCP", StringComparison.Ordinal))
            && (line.Contains(" sendto(", StringComparison.Ordinal) || line.Contains(" sendmsg(", StringComparison.Ordinal) || line.Contains(" write", StringComparison.Ordinal)));
        Assert.True(sent is null, $"{what}: sent after the failure: {sent}");

        static bool IsInjected(string line) => line.Contains("(INJECTED)", StringComparison.Ordinal);

        // If another thread interrupts a call, strace splits it into two lines, and only the first names the file.
        string Whole(string line) => !line.Contains(" resumed>", StringComparison.Ordinal)
            ? line
            : lines.TakeWhile(other => !ReferenceEquals(other, line)).Last(other =>
                other.Split(' ')[0] == line.Split(' ')[0] && other.Contains("<unfinished ", StringComparison.Ordinal));
    }

    private async Task VerifyAsync(string what)
    {
        await using ProgramProcess server = ProgramProcess.Start(_directory);
        using RawClient client = await RawClient.ConnectAsync(
            await server.ServesAsync() ?? throw new InvalidOperationException($"{what}: {server.Process.Error}"), 30_000);
        RawReply listing = await client.CallAsync(OpCode.GetChildren, new GetChildrenRequest("/w", Watch: false));
        HashSet<long> there = [];
        foreach (string? name in listing.As<GetChildrenResponse>().Children!)
            there.Add((await client.CallAsync(OpCode.Exists, new ExistsRequest($"/w/{name}", Watch: false))).As<ExistsResponse>().Stat.Czxid);
        Assert.True(there.IsSupersetOf(_acknowledged), what);
        Assert.True(await server.Process.StopAsync(TimeSpan.FromSeconds(30)));
    }

    private async Task StartAndEndAsync(int largeZnodes = 0)
    {
        await using ProgramProcess server = ProgramProcess.Start(_directory);
        using RawClient client = await RawClient.ConnectAsync(Assert.IsType<IPEndPoint>(await server.ServesAsync()), 30_000);
        Assert.Equal(ErrorCode.Ok, (await client.CreateAsync("/w", [])).Header.Error);
        for (int i = 0; i < largeZnodes; i++)
            Assert.Equal(ErrorCode.Ok, (await client.CreateAsync($"/large-{i}", new byte[100_000])).Header.Error);
        Assert.True(await server.Process.StopAsync(TimeSpan.FromSeconds(30)));
    }
}
