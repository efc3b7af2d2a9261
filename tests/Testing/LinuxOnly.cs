using Coordination.Server.Storage;

namespace Coordination.Testing;

/// <summary>For tests of features that exist only on Linux, such as epoll.</summary>
public static class LinuxOnly
{
    /// <summary>Skips the running test on any other platform.</summary>
    public static void Require()
    {
        if (!NativeLinux.IsEnabled)
            throw new PlatformNotSupportedException(Peers.SkipToken + "This feature exists only on 64-bit Linux.");
    }
}
