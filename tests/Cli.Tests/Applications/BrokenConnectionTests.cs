using System.Net;
using System.Net.Sockets;
using Coordination.Cli.Ensembles;
using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Applications;

/// <summary>A server that does not answer has not said no.</summary>
public sealed class BrokenConnectionTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(1000)]
    public async Task Wherever_new_connections_break_app_add_succeeds_or_says_to_repeat_it(int length)
    {
        await using SecuredServer server = await SecuredServer.StartAsync();
        List<string> wrong = [];
        int failures = 0;

        // The first connection is the session's.
        for (int first = 2; ; first++)
        {
            await using FaultProxy link = Break(server.Administrator.Server!, first, length);
            CommandResult result = await server.RunAsync($"app add app{first} --context production --server {link.ConnectionString}");
            if (link.AcceptedConnections < first)
            {
                result.Expect(ExitCodes.Success);
                break;
            }

            if (result.ExitCode == ExitCodes.Success)
                continue;

            failures++;
            if (result.ExitCode != ExitCodes.CannotConnect || !result.Error.Contains("did not answer", StringComparison.Ordinal)
                || !result.Error.Contains("Repeat the command", StringComparison.Ordinal))
                wrong.Add($"Connection {first}: exit code {result.ExitCode}. {result.Error}");
            await server.ExpectAsync($"ls /apps/app{first}", ExitCodes.NotFound);
        }

        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
        Assert.NotEqual(0, failures);
    }

    [Fact]
    public async Task A_server_that_answers_can_still_refuse_an_authority_or_lack_inherited_ACLs()
    {
        await using SecuredServer server = await SecuredServer.StartAsync();
        await using SecuredServer open = await SecuredServer.StartAsync(inheritsAcls: false);
        await server.Tool.SucceedAsync("init", "other");

        await server.ExpectAsync("app add shop --authority other/authority", ExitCodes.Usage, "so it belongs to another ensemble");
        await open.ExpectAsync("app add shop", ExitCodes.Rejected, "does not enforce inherited ACLs");
    }

    [Fact]
    public async Task Doctor_does_not_take_a_broken_connection_for_required_authentication()
    {
        await using TestTool tool = await TestTool.StartAsync();
        await using FaultProxy link = FaultProxy.Start(tool.Server.ConnectionString);
        await using CoordinationClient client = TestClient.Create(link.ConnectionString);
        EnsembleStatus status = await client.GetEnsembleStatusAsync(new() { Timeout = Hang.Limit }, Cancellation);
        await client.ConnectAsync(Cancellation);
        CoordinationOptions options = ClientSettings.ToOptions(
            new() { Server = link.ConnectionString, User = "ann", Password = "secret", ConnectTimeout = "200ms" });
        link.RefusesConnections = true;

        Assert.Equal("skipped", Assert.Single(await SecurityChecks.RootAclAsync(client, options, status, Cancellation)).Check);
    }

    private static FaultProxy Break(string server, int first, int length)
    {
        int connections = 0;
        return FaultProxy.Start(
            token => Interlocked.Increment(ref connections) is var number && number >= first && number < first + length
                ? throw new SocketException((int)SocketError.ConnectionRefused)
                : FaultProxy.ConnectAsync(IPEndPoint.Parse(server), token),
            static () => LinkProxy.Forward());
    }
}
