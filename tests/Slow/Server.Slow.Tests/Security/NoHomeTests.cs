using System.Security.Cryptography.X509Certificates;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Tests.Security;

public sealed class NoHomeTests
{
    [Fact]
    public async Task A_user_without_an_account_or_a_home_directory_can_serve_TLS()
    {
        using TempDirectory directory = new();
        using TestAuthority authority = new();
        using X509Certificate2 certificate = authority.Issue("CN=server", TestAuthority.AddLocalNames);
        TestAuthority.WritePem(directory.Combine("server.pem"), certificate);

        await using ProgramProcess server = ProgramProcess.Start(
            directory,
            $"secureClientPort=0\nsecureClientPortAddress=127.0.0.1\nssl.clientAuth=none\nssl.keyStore.location={directory.Combine("server.pem")}",
            "unshare", "--map-user=424242", "env", "--unset=HOME");

        Assert.NotNull(await server.ServesAsync());
    }
}
