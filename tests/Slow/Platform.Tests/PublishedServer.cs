using Coordination.Testing;

namespace Coordination.Platform.Tests;

/// <summary>The files that <c>eng/build-platforms.sh</c> builds. A test is skipped if its file is missing.</summary>
internal static class PublishedServer
{
    public static string Arm64 => Find("native/linux-arm64/Server/Coordination.Server");

    public static string Arm64Libraries => Find("arm64/openssl");

    public static string Windows => Find("windows/Coordination.Server.exe");

    private static string Find(string name)
    {
        string path = RepositoryRoot.Combine("artifacts", name);
        Assert.SkipUnless(Path.Exists(path), $"{path} does not exist. Run eng/build-platforms.sh.");
        return path;
    }
}
