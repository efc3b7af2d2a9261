using System.Diagnostics;
using System.Net;
using Coordination.Protocol;
using Coordination.Server.Storage;
using Coordination.Testing;

namespace Coordination.Server.Tests.Hosting;

/// <summary>Tests how other processes affect a server's directories and files.</summary>
public sealed class OtherProcessTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task A_deleted_working_directory_does_not_break_envi_or_the_server()
    {
        if (OperatingSystem.IsWindows())
            return;

        string gone = _directory.Combine("gone");
        Directory.CreateDirectory(gone);
        await using ProgramProcess program = ProgramProcess.Start(_directory, "", "sh", "-c", "cd \"$0\" && exec \"$@\"", gone);
        IPEndPoint endpoint = Assert.IsType<IPEndPoint>(await program.ServesAsync());
        Directory.Delete(gone);
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        Assert.Contains("\nuser.dir=<NA>\n", await FourLetterWord.SendCommandAsync(endpoint.Port, "envi", cancellation), StringComparison.Ordinal);
        Assert.Equal("imok", await FourLetterWord.SendCommandAsync(endpoint.Port, "ruok", cancellation));
    }

    [Theory]
    [InlineData("log.100000001")]
    [InlineData("snapshot.100000001")]
    public async Task A_named_pipe_among_the_data_files_is_rejected_without_blocking(string name)
    {
        string versions = Path.Combine(_directory.Path, "version-2");
        Directory.CreateDirectory(versions);
        string path = Path.Combine(versions, name);
        using (Process making = Process.Start("mkfifo", path))
            await making.WaitForExitAsync(TestContext.Current.CancellationToken);

        Task<TestServer> starting = Task.Run(() => TestServer.StartAsync(TestServer.Options(_directory.Path)), TestContext.Current.CancellationToken);
        StorageException rejection = await Assert.ThrowsAnyAsync<StorageException>(
            () => starting.WaitAsync(Hang.Limit, TestContext.Current.CancellationToken));
        Assert.Contains(path, rejection.Message, StringComparison.Ordinal);
        Assert.Contains("not a regular file", rejection.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Purging_does_not_truncate_a_file_that_is_hard_linked_or_open()
    {
        string linked = Write("log.1", 5 << 20);
        string read = Write("log.2", 5 << 20);
        string link = Path.Combine(_directory.Path, "backup");
        using (var process = Process.Start("ln", [linked, link]))
            process.WaitForExit();
        using FileStream reader = File.OpenRead(read);
        using GradualRelease release = new();
        release.Delete(PhysicalDisk.Instance, linked);
        release.Delete(PhysicalDisk.Instance, read);
        release.Run(_ => Assert.Fail("No file may be truncated."));
        Assert.Equal(5 << 20, new FileInfo(link).Length);
        Assert.Equal(5 << 20, reader.Length);
    }

    /// <summary>Between fork and exec, a child process has a copy of every file descriptor, including the directory lock's.</summary>
    [Fact]
    public async Task The_data_directory_lock_is_released_immediately_even_while_child_processes_are_starting()
    {
        Task starts = Task.Run(
            static () =>
            {
                for (int i = 0; i < 300; i++)
                {
                    using Process child = Process.Start("true");
                    child.WaitForExit();
                }
            },
            TestContext.Current.CancellationToken);
        while (!starts.IsCompleted)
            DataDirectoryLock.Take(PhysicalDisk.Instance, _directory.Path).Dispose();
        await starts;
    }

    private string Write(string name, int length)
    {
        string path = Path.Combine(_directory.Path, name);
        File.WriteAllBytes(path, new byte[length]);
        return path;
    }
}
