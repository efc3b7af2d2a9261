using System.Net;
using System.Text.RegularExpressions;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests;

public sealed partial class AuditLogComparisonTests
{
    [Fact]
    public async Task The_same_requests_produce_the_same_audit_entries_as_in_Apache()
    {
        var options = new ServerProcessOptions { Configuration = new Dictionary<string, string> { ["audit.enable"] = "true" } };
        await using ApacheServer apache = await ApacheServer.StartAsync(options, Cancellation);
        await using CoordinationProcess own = await CoordinationProcess.StartAsync(options, Cancellation);

        string[] expected = await RunAsync(apache);

        Assert.Equal(17, expected.Length);
        Assert.Equal(expected, await RunAsync(own));
    }

    private static async Task<string[]> RunAsync(ServerProcess server)
    {
        using RawClient client = await RawClient.ConnectAsync(new IPEndPoint(IPAddress.Loopback, server.Port));
        await client.CallAsync(OpCode.Create, new CreateRequest("/a", [], Acl.Open, CreateMode.Persistent));
        await client.CallAsync(OpCode.Auth, new AuthPacket(0, "digest", "alice:secret"u8.ToArray()));
        await client.CallAsync(OpCode.Create, new CreateRequest("/a", [], Acl.Open, CreateMode.Persistent));
        await client.CallAsync(OpCode.Create2, new CreateRequest("/a/s", [], Acl.Open, CreateMode.PersistentSequential));
        await client.CallAsync(OpCode.Create, new CreateRequest("/a/e", [], Acl.Open, CreateMode.EphemeralSequential));
        await client.CallAsync(OpCode.CreateContainer, new CreateRequest("/c", [], Acl.Open, CreateMode.Container));
        await client.CallAsync(OpCode.GetData, new GetDataRequest("/a", false));
        await client.CallAsync(OpCode.SetData, new SetDataRequest("/a", [1], -1));
        await client.CallAsync(OpCode.SetData, new SetDataRequest("/a", [1], 9));
        await client.CallAsync(OpCode.SetAcl, new SetAclRequest("/c", [new Acl(Permissions.Read | Permissions.Admin, "ip", "10.0.0.1")], -1));
        await client.CallAsync(OpCode.SetAcl, new SetAclRequest("/c", Acl.Open, -1));
        await client.CallAsync(OpCode.Delete, new DeleteRequest("/a", -1));
        await client.CallAsync(OpCode.Delete, new DeleteRequest("/c", -1));
        await client.CallAsync(OpCode.Multi, new MultiRequest(
            [new(OpCode.Check, "/a"), new(OpCode.Create, "/m", [], Acl.Open), new(OpCode.SetData, "/m"), new(OpCode.Delete, "/m")]));
        await client.CallAsync(OpCode.Multi, new MultiRequest([new(OpCode.SetData, "/a"), new(OpCode.Delete, "/none")]));
        await client.CallAsync(OpCode.CloseSession, default(EmptyRecord));

        await Eventually.HoldsAsync(
            () => Output().Contains("OrExpire\tznode=/a/e0000000001\tresult=success", StringComparison.Ordinal)
                && Output().Contains("operation=serverStart", StringComparison.Ordinal),
            Output);

        // Apache lists a client's identities in no fixed order. It also logs its startup on another thread, so that entry
        // can appear at any position.
        return
        [
            .. Entry().Matches(Output()).Select(match => match.Value
                .Replace($"0x{client.Session.SessionId:x}", "ID", StringComparison.Ordinal)
                .Replace("alice,127.0.0.1", "127.0.0.1,alice", StringComparison.Ordinal))
                .OrderBy(static entry => entry.StartsWith("session", StringComparison.Ordinal)),
        ];

        string Output() => server.Process.Output + server.Process.Error;
    }

    [GeneratedRegex(@"(?:session=0x\w+\t)?user=.*\tresult=\w+", RegexOptions.None, matchTimeoutMilliseconds: 60_000)]
    private static partial Regex Entry();
}
