using Coordination.Server.Network;
using Coordination.Testing;
using Microsoft.Win32.SafeHandles;

namespace Coordination.Server.Tests.Network.Epoll;

public sealed class EpollTests : IDisposable
{
    private const int Attempts = 50;

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    /// <summary>
    /// The test needs its file to reuse the closed descriptor. It retries because a parallel test may get that descriptor first.
    /// </summary>
    [Fact]
    public void Waking_a_disposed_poller_does_not_write_to_a_file_that_reuses_its_descriptor()
    {
        LinuxOnly.Require();
        for (int attempt = 0; attempt < Attempts; attempt++)
        {
            Server.Network.Epoll epoll = new();
            int number = epoll.WakeKey;
            epoll.Dispose();

            // Two descriptors were closed, and the kernel reuses the lower one first.
            SafeFileHandle[] files = [.. Enumerable.Range(0, 2).Select(i => Create($"file{attempt}-{i}"))];
            bool hasNumber = files.Any(file => file.DangerousGetHandle() == number);
            epoll.Wake();
            epoll.Dispose();
            Assert.All(files, static file => Assert.Equal(0, RandomAccess.GetLength(file)));
            Array.ForEach(files, static file => file.Dispose());
            if (hasNumber)
                return;
        }

        Assert.Fail($"The descriptor was not reused in {Attempts} attempts.");
    }

    private SafeFileHandle Create(string name) => File.OpenHandle(_directory.Combine(name), FileMode.Create, FileAccess.ReadWrite);
}
