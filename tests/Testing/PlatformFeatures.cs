using System.Security.Authentication;

namespace Coordination.Testing;

/// <summary>Skips the running test if this machine lacks a feature that it needs.</summary>
public static class PlatformFeatures
{
    private const int FirstWindowsBuildWithTls13 = 20348;

    public static void RequireTlsServer(SslProtocols version)
    {
        if (version != SslProtocols.Tls13)
            return;
        if (OperatingSystem.IsMacOS())
            throw Skip(".NET has no TLS 1.3 server on macOS.");
        if (OperatingSystem.IsWindows() && !OperatingSystem.IsWindowsVersionAtLeast(10, 0, FirstWindowsBuildWithTls13))
            throw Skip("TLS 1.3 needs Windows 11 or Windows Server 2022.");
    }

    public static void RequireSymbolicLinks()
    {
        if (OperatingSystem.IsWindows() && !CanCreateSymbolicLink())
            throw Skip("On Windows, symbolic links need Developer Mode or an administrator.");
    }

    private static bool CanCreateSymbolicLink()
    {
        using TempDirectory directory = new();
        try
        {
            // Wine reports success without creating the link.
            return File.CreateSymbolicLink(directory.Combine("link"), "target").LinkTarget is not null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    private static PlatformNotSupportedException Skip(string reason) => new(Peers.SkipToken + reason);
}
