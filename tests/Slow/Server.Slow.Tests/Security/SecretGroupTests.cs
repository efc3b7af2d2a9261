using System.Runtime.Versioning;
using Coordination.Testing;

namespace Coordination.Server.Tests.Security;

/// <summary>Needs root, so it is not part of the fast suite.</summary>
[SupportedOSPlatform("linux")]
[Trait("Category", "Gate")]
public sealed class SecretGroupTests
{
    private const int OtherGroupId = 54321;

    [Fact]
    public async Task Secret_file_is_refused_if_another_group_can_read_it()
    {
        LinuxOnly.Require();
        using TempDirectory directory = new();
        string file = directory.Combine("secret");
        await File.WriteAllTextAsync(file, "a secret that is long enough", Cancellation);
        File.SetUnixFileMode(file, UnixFileMode.UserRead | UnixFileMode.GroupRead);
        Assert.SkipUnless(UnixOwner.TrySet(file, -1, OtherGroupId), "Only the superuser can choose any group.");
        EmbeddedServerOptions options = new() { DataDirectory = directory.Combine("data"), Configure = server => server.Security.EnsembleSecretFile = file };

        ServerConfigurationException rejection =
            await Assert.ThrowsAsync<ServerConfigurationException>(async () => await EmbeddedServer.StartAsync(options, Cancellation));

        Assert.Contains("group", rejection.Message, StringComparison.Ordinal);
    }
}
