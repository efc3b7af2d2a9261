using System.Runtime.InteropServices;
using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Network;
using Coordination.Server.Storage;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;
using Microsoft.Win32.SafeHandles;

namespace Coordination.Server.Tests.Storage.Disk;

/// <summary>The disk that Windows, macOS and 32-bit Linux use, run on the current operating system.</summary>
public sealed class PortableDiskTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly PhysicalDisk _disk = new(PhysicalDisk.PortableCalls);

    private string LockFile => _directory.Combine(DataDirectoryLock.FileName);

    [Fact]
    public async Task A_server_keeps_acknowledged_writes_through_snapshots_purges_and_kills()
    {
        CoordinationServerOptions options = TestServer.Options(_directory.Path, TransportKind.Streams);
        options.SnapshotEvery = 4;
        for (int start = 0; start < 3; start++)
        {
            await using TestServer server = await TestServer.StartAsync(options, _disk);
            using RawClient client = await server.ConnectAsync();
            for (int i = 0; i < start * 10; i++)
                Assert.Equal((byte[])[(byte)i], (await client.ReadAsync($"/n{i}"))!);
            for (int i = start * 10; i < (start + 1) * 10; i++)
                Assert.Equal(ErrorCode.Ok, (await client.CreateAsync($"/n{i}", [(byte)i])).Header.Error);

            server.ExpectsFault = true;
            await server.Host.KillAsync();
        }
    }

    [Fact]
    public void Recovery_fsyncs_the_snapshot_even_on_platforms_that_cannot_fsync_a_read_only_handle()
    {
        WindowsLikeCalls system = new();
        PhysicalDisk disk = new(system);
        StorageOptions options = new() { DataDirectory = _directory.Path, PreAllocSizeKiB = 64 };
        using (StorageEngine engine = StorageEngine.Open(disk, options))
        {
            Entries.WriteSnapshot(engine, 0);
            engine.AppendAndFlush(Entries.Batch(1, 3));
        }

        system.Synced.Clear();
        using StorageEngine reopened = StorageEngine.Open(disk, options);

        Assert.Equal(new Zxid(3), reopened.Recovery.Last);
        Assert.Contains("snapshot.0", system.Synced);
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void Second_server_cannot_lock_the_directory_and_its_error_gives_the_pid_of_the_first(
        bool firstIsPortable, bool secondIsPortable)
    {
        PhysicalDisk second = secondIsPortable ? _disk : PhysicalDisk.Instance;
        using (DataDirectoryLock.Take(firstIsPortable ? _disk : PhysicalDisk.Instance, _directory.Path))
        {
            var rejection = Assert.Throws<DataDirectoryLockedException>(() => DataDirectoryLock.Take(second, _directory.Path));
            Assert.Contains($"pid {Environment.ProcessId}", rejection.Message, StringComparison.Ordinal);
        }

        DataDirectoryLock.Take(second, _directory.Path).Dispose();
    }

    [Fact]
    public void Failure_to_create_the_lock_file_is_not_reported_as_a_directory_in_use()
    {
        Assert.Throws<DiskException>(() => DataDirectoryLock.Take(_disk, _directory.Combine("missing")));

        Directory.CreateDirectory(LockFile);
        Assert.True(Assert.Throws<DiskException>(() => DataDirectoryLock.Take(_disk, _directory.Path)).IsDenied);
    }

    [Fact]
    public void A_symbolic_link_in_place_of_the_lock_file_is_not_followed()
    {
        PlatformFeatures.RequireSymbolicLinks();
        string target = _directory.Combine("target");
        File.WriteAllText(target, "unchanged");
        File.CreateSymbolicLink(LockFile, target);

        Assert.Throws<DataDirectoryException>(() => DataDirectoryLock.Take(_disk, _directory.Path));
        Assert.Equal("unchanged", File.ReadAllText(target));
    }

    [Fact]
    public void Denied_write_throws_a_disk_exception()
    {
        string path = _directory.Combine("file");
        _disk.Open(path, DiskOpenMode.Create).Dispose();
        using IDiskFile file = _disk.Open(path, DiskOpenMode.Read);

        Assert.True(Assert.Throws<DiskException>(() => file.Write([1], 0)).IsDenied);
    }

    [Fact]
    public void An_open_file_can_be_renamed_deleted_and_still_read()
    {
        using IDiskFile file = _disk.Open(_directory.Combine("old"), DiskOpenMode.Create);
        file.Write([7], 0);
        Assert.Equal([new DiskEntry("old", 1)], _disk.List(_directory.Path));

        _disk.Rename(_directory.Combine("old"), _directory.Combine("new"));
        _disk.Delete(_directory.Combine("new"));
        _disk.SyncDirectory(_directory.Path);

        byte[] content = new byte[2];
        Assert.Equal(1, file.Read(content, 0));
        Assert.Equal(7, content[0]);
    }

    [Fact]
    public void A_rename_is_retried_after_a_transient_failure()
    {
        string target = _directory.Combine("target");
        File.WriteAllText(_directory.Combine("source"), "content");
        Directory.CreateDirectory(target);
        PhysicalDisk disk = new(new WindowsLikeCalls { OnTransientFailure = () => Directory.Delete(target) });

        disk.Rename(_directory.Combine("source"), target);

        Assert.Equal("content", File.ReadAllText(target));
    }

    [Theory]
    [InlineData("Linux", 28, true, false, false)]
    [InlineData("Linux", 122, true, false, false)]
    [InlineData("Linux", 69, false, false, false)]
    [InlineData("Linux", 30, false, true, false)]
    [InlineData("Linux", 11, false, false, true)]
    [InlineData("Bsd", 28, true, false, false)]
    [InlineData("Bsd", 69, true, false, false)]
    [InlineData("Bsd", 11, false, false, false)]
    [InlineData("Bsd", 35, false, false, true)]
    [InlineData("Windows", unchecked((int)0x80070070), true, false, false)]
    [InlineData("Windows", unchecked((int)0x80070027), true, false, false)]
    [InlineData("Windows", unchecked((int)0x8007050F), true, false, false)]
    [InlineData("Windows", unchecked((int)0x80070013), false, true, false)]
    [InlineData("Windows", unchecked((int)0x80070020), false, false, true)]
    [InlineData("Windows", 112, true, false, false)]
    [InlineData("Windows", 28, false, false, false)]
    [InlineData("Windows", 1, false, false, false)]
    public void Error_numbers_are_interpreted_per_operating_system(string system, int error, bool full, bool denied, bool locked)
    {
        ErrorNumbering numbering = Enum.Parse<ErrorNumbering>(system);

        Assert.Equal(full, DiskErrors.IsFull(error, numbering));
        Assert.Equal(denied, DiskErrors.IsDenied(error, numbering));
        Assert.Equal(locked, DiskErrors.IsLocked(error, numbering));
    }

    [Theory]
    [InlineData(Architecture.X64, true)]
    [InlineData(Architecture.Arm64, true)]
    [InlineData(Architecture.X86, false)]
    [InlineData(Architecture.Arm, false)]
    [InlineData(Architecture.Armv6, false)]
    [InlineData(Architecture.Ppc64le, false)]
    [InlineData(Architecture.S390x, false)]
    public void Native_Linux_calls_are_used_only_on_architectures_with_known_struct_layouts(Architecture architecture, bool isDirect) =>
        Assert.Equal(isDirect, NativeLinux.Supports(architecture));

    public void Dispose() => _directory.Dispose();

    /// <summary>The local system calls with two Windows rules: a sync needs write access, and a rename can fail temporarily.</summary>
    private sealed class WindowsLikeCalls : IFileSystemCalls
    {
        private readonly IFileSystemCalls _local = PhysicalDisk.PortableCalls;

        public List<string> Synced { get; } = [];

        public Action? OnTransientFailure { get; init; }

        public bool SyncNeedsWriteAccess => true;

        public void Sync(SafeFileHandle file, string path)
        {
            // Changes nothing, but throws if the handle is read-only.
            RandomAccess.SetLength(file, RandomAccess.GetLength(file));
            _local.Sync(file, path);
            Synced.Add(Path.GetFileName(path));
        }

        public void SyncDirectory(string path) => _local.SyncDirectory(path);

        public DiskSpace Space(string directory) => _local.Space(directory);

        public IDiskFile? TryLock(string path) => _local.TryLock(path);

        public SafeFileHandle OpenLockFile(string path) => _local.OpenLockFile(path);

        public bool IsTransient(Exception error)
        {
            OnTransientFailure?.Invoke();
            return OnTransientFailure is not null;
        }
    }
}
