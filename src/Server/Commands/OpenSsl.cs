using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Security.Cryptography;

namespace Coordination.Server.Commands;

/// <summary>On Linux, .NET loads OpenSSL at the first hash and aborts the process if it cannot. A client's login must not be that moment.</summary>
internal static class OpenSsl
{
    /// <exception cref="ServerConfigurationException">The library is not installed.</exception>
    public static void Require()
    {
        if (!OperatingSystem.IsLinux())
            return;

        // A shared runtime can have its own path to the library, as on NixOS. Only a native program's search matches the runtime's.
        if (!RuntimeFeature.IsDynamicCodeCompiled && !CanLoad())
        {
            throw new ServerConfigurationException(
                "Cannot load OpenSSL (libssl.so.3), which the server needs for logins and TLS. "
                + "Install libssl3 on Debian, Ubuntu and Alpine, or openssl-libs on Red Hat systems.");
        }

        // If the runtime finds no version that it can use, it says so and aborts now.
        _ = SHA256.HashData([]);
    }

    private static bool CanLoad()
    {
        string?[] versions = [Environment.GetEnvironmentVariable("DOTNET_OPENSSL_VERSION_OVERRIDE"), "3", "1.1", "4", "1.0.2", "1.0.0", "10"];
        return Array.Exists(versions, static version => version is not null && NativeLibrary.TryLoad($"libssl.so.{version}", out _));
    }
}
