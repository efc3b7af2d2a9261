using System.Net;
using Coordination.Protocol;
using Coordination.Server.Tests.Admin.Http;
using Coordination.Server.Tests.Hosting.Isolation;
using Coordination.Testing;

namespace Coordination.Server.Tests.Security;

/// <summary>A client must not gain access to the AdminServer by changing the root znode's ACL.</summary>
public sealed class AdminUsersTests
{
    [Fact]
    public async Task The_root_ACL_grants_no_AdminServer_access_with_or_without_adminUsers()
    {
        await using IsolationRun run = new();
        int[] ports = LoopbackPort.Free(2);
        foreach (MemberProcess member in (MemberProcess[])[run[1], run[2]])
        {
            member.WriteConfiguration();
            await File.AppendAllLinesAsync(
                member.ConfigurationFile,
                [
                    "admin.serverAddress=127.0.0.1", $"admin.serverPort={ports[member.Id - 1]}",
                    $"DigestAuthenticationProvider.superDigest={DigestIdentity.Create("super", "pw")}",
                    member.Id == 1 ? $"coordination.adminUsers=super; digest:{DigestIdentity.Create("ops", "pw")}" : "",
                ],
                Cancellation);
        }

        await run.ServeAsync(run[1], run[2]);
        using RawClient client = await RawClient.ConnectAsync(run[1].Endpoint);
        Acl[] acl = [.. Acl.Open, new(Permissions.All, "digest", DigestIdentity.Create("app", "pw"))];
        Assert.Equal(ErrorCode.Ok, (await client.CallAsync(OpCode.SetAcl, new SetAclRequest("/", acl, -1))).Header.Error);
        await run.ChildrenAsync(run[2], "/");

        Assert.Equal(HttpStatusCode.Forbidden, await SendAsync(HttpMethod.Get, 1, "snapshot", "app"));
        Assert.Equal(HttpStatusCode.Forbidden, await SendAsync(HttpMethod.Post, 1, "restore", "app"));
        Assert.Equal(HttpStatusCode.Forbidden, await SendAsync(HttpMethod.Post, 1, "transfer_leadership", "app"));
        Assert.Equal(HttpStatusCode.OK, await SendAsync(HttpMethod.Get, 1, "snapshot", "ops"));
        Assert.Equal(HttpStatusCode.OK, await SendAsync(HttpMethod.Get, 1, "stat_reset", "super"));
        Assert.Equal(HttpStatusCode.Forbidden, await SendAsync(HttpMethod.Get, 2, "snapshot", "app"));
        Assert.Equal(HttpStatusCode.Forbidden, await SendAsync(HttpMethod.Post, 2, "restore", "app"));
        Assert.Equal(HttpStatusCode.OK, await SendAsync(HttpMethod.Get, 2, "snapshot", "super"));

        async Task<HttpStatusCode> SendAsync(HttpMethod method, int member, string command, string user) =>
            (await HttpProbe.SendAsync(method, $"http://127.0.0.1:{ports[member - 1]}/commands/{command}", $"digest {user}:pw")).Status;
    }
}
