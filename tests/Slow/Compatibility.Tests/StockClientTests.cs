using Coordination.Testing;

namespace Coordination.Compatibility.Tests;

/// <summary>
/// Runs unmodified third-party clients against Coordination. The scripts also run against Apache, to show that they are correct.
/// </summary>
public sealed class StockClientTests
{
    [Theory]
    [InlineData(PeerServerKind.Program)]
    [InlineData(PeerServerKind.Apache)]
    [InlineData(PeerServerKind.Secured, Traits = ["Category", "Gate"])]
    public async Task The_operations_and_recipes_of_unmodified_kazoo_work_with_the_server(PeerServerKind kind)
    {
        Peers.Require(Peer.Kazoo);
        await using PeerServer server = await PeerServer.StartAsync(kind);
        ProcessResult result = await ProcessRunner.RunAsync(Peers.Python, [Script("kazoo_session.py"), server.ConnectionString], server.PeerOptions, Cancellation);
        Assert.True(result.ExitCode == 0, result.Everything);
        Assert.EndsWith("done\n", result.Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(PeerServerKind.Program)]
    [InlineData(PeerServerKind.Apache)]
    [InlineData(PeerServerKind.Secured)]
    public async Task Unmodified_Apache_zkCli_works_with_the_server(PeerServerKind kind)
    {
        Peers.Require(Peer.ZkCli);
        await using PeerServer server = await PeerServer.StartAsync(kind);
        string output = await ShellAsync(
            server,
            "create /shell root",
            "create -e /shell/ephemeral e",
            "create -s /shell/s- first",
            "create -c /shell/container",
            "set -v 0 /shell changed",
            "set -v 0 /shell refused",
            "get -s /shell",
            "ls -s /shell",
            "ls -R /shell",
            "stat /shell/ephemeral",
            "addauth digest user:password",
            "create /shell/private secret auth::cdrwa",
            "getAcl -s /shell/private",
            "setAcl /shell/private world:anyone:r",
            "getAcl /shell/private",
            "getAllChildrenNumber /shell",
            "getEphemerals /shell",
            "sync /shell",
            "whoami",
            "addWatch /shell/container",
            "create /shell/container/below",
            "removewatches /shell/container -a",
            "delete /shell",
            "deleteall /shell/container",
            "version");

        string[] expected =
        [
            "Created /shell", "Created /shell/ephemeral", "Created /shell/s-0000000001", "Created /shell/container",
            "version No is not valid : /shell", "changed", "dataVersion = 1", "numChildren = 3", "[container, ephemeral, s-0000000001]",
            "/shell/s-0000000001", "'digest,'user:tpUq/4Pn5A64fVZyQ0gOJ8ZWqkY=", ": cdrwa", "aclVersion = 0", "'world,'anyone", "4",
            "[/shell/ephemeral]", "Sync is OK", "digest: user", "type:NodeCreated path:/shell/container/below", "Node not empty: /shell",
            "ZooKeeper CLI version: 3.8.0",
        ];
        Assert.All(expected, text => Assert.Contains(text, output, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(PeerServerKind.Program)]
    [InlineData(PeerServerKind.Apache)]
    public async Task The_unmodified_shell_of_the_ZooKeeper_C_client_works_with_the_server(PeerServerKind kind)
    {
        Peers.Require(Peer.CClient);
        await using PeerServer server = await PeerServer.StartAsync(kind);
        await using RunningProcess shell = RunningProcess.Start(Peers.CClient, [server.ConnectionString]);

        // This shell prints results from callbacks, so each command is sent only after the previous result.
        await AssertResponseAsync(shell, "", "Watcher SESSION_EVENT state = CONNECTED_STATE");
        await AssertResponseAsync(shell, "create /c\n", "Creating [/c] node", "[/c]: rc = 0");
        await AssertResponseAsync(shell, "create +e /c/ephemeral\n", "[/c/ephemeral]: rc = 0");
        await AssertResponseAsync(shell, "create +s /c/s-\n", "[/c/s-]: rc = 0", "name = /c/s-0000000001");
        await AssertResponseAsync(shell, "set /c data\n", "/c: rc = 0 Stat:");
        await AssertResponseAsync(shell, "get /c\n", "value_len = 4");
        await AssertResponseAsync(shell, "ls /c\n", "s-0000000001");
        await AssertResponseAsync(shell, "exists /nowhere\n", "Error -101 for /nowhere");
        await AssertResponseAsync(shell, "delete /c\n", "/c: rc = -111");
        await shell.WriteInputAsync("quit\n");
        await shell.WaitForExitAsync(Cancellation);
        Assert.Equal(0, shell.ExitCode);
    }

    private static async Task AssertResponseAsync(RunningProcess shell, string command, params string[] responses)
    {
        await shell.WriteInputAsync(command);
        foreach (string response in responses)
            await shell.WaitForTextAsync(response, Hang.Limit, Cancellation);
    }

    internal static async Task<string> ShellAsync(PeerServer server, params string[] commands)
    {
        ProcessResult result = await ProcessRunner.RunAsync(
            Peers.ZkCli,
            ["-server", server.ConnectionString],
            server.PeerOptions with { Input = string.Join('\n', commands) + "\nquit\n" },
            Cancellation);
        return $"{result.Output}{result.Error}";
    }

    private static string Script(string name) => Path.Combine(AppContext.BaseDirectory, "Clients", name);
}
