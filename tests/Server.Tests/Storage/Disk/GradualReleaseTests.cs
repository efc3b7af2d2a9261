using Coordination.Server.Storage;
using Coordination.Testing;

namespace Coordination.Server.Tests.Storage.Disk;

public sealed class GradualReleaseTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly PhysicalDisk _disk = PhysicalDisk.Instance;

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void Disk_space_of_a_deleted_file_is_released_in_steps_with_pauses_between_them()
    {
        LinuxOnly.Require();
        string path = Write("log.1", 9 << 20);
        int pauses = 0;
        using GradualRelease release = new();
        release.Delete(_disk, path);
        Assert.False(File.Exists(path));
        release.Run(pause =>
        {
            Assert.InRange(pause, TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(100));
            pauses++;
        });
        Assert.Equal(4, pauses);
    }

    [Fact]
    public void IsLastReference_is_true_only_for_the_last_handle_of_a_deleted_file()
    {
        LinuxOnly.Require();
        string path = Write("log.1", 10);
        using IDiskFile file = _disk.Open(path, DiskOpenMode.ReadWrite);
        Assert.False(file.IsLastReference);
        IDiskFile other = _disk.Open(path, DiskOpenMode.Read);
        _disk.Delete(path);
        Assert.False(file.IsLastReference);
        other.Dispose();
        Assert.True(file.IsLastReference);
    }

    private string Write(string name, int length)
    {
        string path = Path.Combine(_directory.Path, name);
        File.WriteAllBytes(path, new byte[length]);
        return path;
    }
}
