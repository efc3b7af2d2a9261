using Coordination.Cli.Certificates;
using Coordination.Cli.Tests.Applications;

namespace Coordination.Cli.Slow.Tests.Access;

public sealed class EmptySubjectTests
{
    [Fact]
    public async Task No_command_grants_access_to_a_certificate_without_a_subject()
    {
        await using SecuredServer server = await StartAsync();

        foreach (string line in (string[])["app add a --identity", "app add a --share-with", "app add a --keep-access", "cert issue a --full --identity"])
            await server.ExpectAsync($"{line} nameless.pem", ExitCodes.Usage, "commonName");
        await server.ExpectAsync("acl set / x509::r", ExitCodes.Usage, "needs a subject");
        await server.ExpectAsync("create /a --acl x509::r", ExitCodes.Usage, "needs a subject");

        await server.ExpectAsync("ls /apps", ExitCodes.NotFound);
    }

    private static async Task<SecuredServer> StartAsync()
    {
        SecuredServer server = await SecuredServer.StartAsync();
        using var authority = CertificateAuthority.Load(server.PathOf("ensemble/authority/clients.pem"));
        PrivateFile.Write(server.PathOf("nameless.pem"), authority.Issue("", "shop.example"));
        return server;
    }
}
