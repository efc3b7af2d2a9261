using System.Text.Json;
using Coordination.Cli.Tests;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Ensembles;

/// <summary>Tests the CLI's ensemble commands against Apache servers that allow only the default four-letter commands.</summary>
public sealed class ApacheEnsembleTests
{
    [Fact]
    public async Task The_status_doctor_and_members_commands_need_only_one_address_of_an_Apache_ensemble()
    {
        Peers.Require(Peer.Apache);
        int[] ports = LoopbackPort.Free(8);
        string[] lines =
            [.. Enumerable.Range(0, 2).Select(i => $"server.{i + 1}=127.0.0.1:{ports[i + 2]}:{ports[i + 4]};127.0.0.1:{ports[i]}")];
        MemberProcess Start(int id) => MemberProcess.StartApache(id, ports[id - 1], lines, new()
        {
            Steady = false,
            Configuration = new Dictionary<string, string>
            {
                ["reconfigEnabled"] = "true",
                ["initLimit"] = "120",
                ["syncLimit"] = "120",
                ["maxSessionTimeout"] = "60000",
                ["4lw.commands.whitelist"] = "srvr",
            },
            SystemProperties = new Dictionary<string, string>
            {
                ["zookeeper.DigestAuthenticationProvider.superDigest"] = DigestIdentity.Create("super", "secret"),
            },
        });
        await using MemberProcess first = Start(1);
        await using MemberProcess second = Start(2);
        await using var tool = new TestTool();
        tool.Variables["COORDINATION_SERVER"] = $"localhost:{ports[0]}";

        JsonElement status = await tool.WaitForMembersAsync(2);
        string report = (await tool.SucceedAsync("doctor")).Output;

        Assert.Equal(2, status.GetProperty("servers").GetArrayLength());
        Assert.StartsWith("3.8", status.GetProperty("servers")[1].GetProperty("version").GetString(), StringComparison.Ordinal);
        Assert.Contains("2 voters stops", report, StringComparison.Ordinal);
        Assert.Contains("Add mntr to 4lw.commands.whitelist", report, StringComparison.Ordinal);
        Assert.Contains("Any client can change /", report, StringComparison.Ordinal);

        string[] add = ["members", "add", $"3=127.0.0.1:{ports[6]}:{ports[7]}", "--observer", "--client-port", $"{LoopbackPort.Free()}"];
        (await tool.RunAsync(add)).Expect(ExitCodes.AccessDenied, "superuser");
        (tool.Variables["COORDINATION_USER"], tool.Variables["COORDINATION_PASSWORD"]) = ("super", "secret");
        Assert.Contains("observer", (await tool.SucceedAsync(add)).Lines[^1], StringComparison.Ordinal);
        Assert.Equal(3, (await tool.SucceedAsync("members", "remove", "3")).Lines.Length);
    }
}
