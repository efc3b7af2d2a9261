using Coordination.Testing;

namespace Coordination.Compatibility.Tests;

/// <summary>Apache's client shells print the same output for every command, whether they use Apache's server or Coordination's.</summary>
public sealed class TranscriptTests
{
    /// <summary>
    /// Every zkCli command with every option, used correctly and incorrectly. SERVER stands for the server's address, and FILE for a file
    /// that lists ensemble members.
    /// </summary>
    private static readonly string[] ShellCommands =
    [
        "create /t data", "create /t again", "create -e /t/e x", "create -s /t/s y", "create -e -s /t/es z", "create -c /t/c",
        "create -t 100000 /t/ttl z", "create -s -t 100000 /t/ttls z", "create -t 0 /t/never z", "create /t/acl v world:anyone:r",
        "create /none/below x", "create /t/bad/ x", "create", "stat /t", "stat -w /t/e", "stat /none", "get /t", "get -s -w /t",
        "get /none", "ls /t", "ls -s /t", "ls -w /t", "ls -R /t", "ls /none", "set /t one", "set -v 1 /t two", "set -v 7 /t three",
        "set -s /t four", "set /none x", "delete /t/es0000000002", "delete -v 5 /t/c", "delete -v 0 /t/c", "delete /t", "delete /none",
        "getAcl /t", "getAcl -s /t", "setAcl /t/s0000000001 world:anyone:rw", "setAcl -v 0 -s /t world:anyone:cdrwa",
        "setAcl -v 0 /t world:anyone:cdrwa", "setAcl /t nonsense", "create /t/deep d", "create /t/deep/er d",
        "setAcl -R /t/deep world:anyone:cdra", "getAcl /t/deep/er", "addauth digest u:p", "create /t/mine m auth::cdrwa",
        "getAcl /t/mine", "create /t/his h digest:someone:rHZ9Aub/qbT5/nMGlSoMHvZXt5g=:r", "getAcl /t/his", "set /t/acl refused",
        "sync /t", "setquota -n 10 /t", "setquota -b 1000 /t", "setquota -N 20 -B 2000 /t", "listquota /t", "listquota /none",
        "delquota -n /t", "listquota /t", "delquota -N /t", "delquota -B /t", "delquota /t", "listquota /t", "setquota -n 1 /none",
        "setquota -b 1000 /t", "listquota /t", "delquota -b /t", "listquota /t", "ls -? /t",
        "addWatch -m PERSISTENT /t/deep", "addWatch -m PERSISTENT_RECURSIVE /t/s0000000001", "addWatch /t/ttl",
        "addWatch -m NONSENSE /t", "create /t/deep/watched w", "set /t/ttl watched", "removewatches /t/deep", "removewatches /t/e -d",
        "removewatches /none", "removewatches /t -c -l", "getEphemerals", "getEphemerals /t", "getEphemerals /none",
        "addWatch /t", "removewatches /t -a", "removewatches /t -a",
        "getAllChildrenNumber /t", "getAllChildrenNumber /", "getAllChildrenNumber /none", "config", "config -s", "config -c",
        "config -w", "reconfig -remove 3", "reconfig -s -v 1 -add server.2=localhost:1:2;3",
        "reconfig -members server.1=localhost:1:2;3", "reconfig -file FILE", "reconfig -file /none", "printwatches",
        "printwatches off", "printwatches on", "whoami", "version", "history", "redo 1", "redo 999",
        "deleteall /t/deep", "deleteall /t -b 2", "deleteall /none", "nosuch", "close", "get /t",
        "stat /t", "connect SERVER", "create /again a", "connect", "get /again", "close", "get /again", "quit",
    ];

    /// <summary>
    /// Every command of the C client's shell, synchronous and asynchronous. "od" is left out, because it floods the server with requests
    /// whose results are printed among those of later commands.
    /// </summary>
    private static readonly string[] CommandsOfC =
    [
        "create /t", "create +e /t/e", "create +s /t/s", "create +es /t/es", "create +c /t/c", "create +t=100000 /t/ttl",
        "create2 /t/2", "create2 +s /t/2s", "create /none/below", "create /t", "set /t data", "set /none data", "get /t", "get /none",
        "ls /t", "ls /none", "ls2 /t", "ls2 /none", "sync /t", "exists /t", "exists /none", "wexists /t/later", "create /t/later",
        "delete /t/later", "delete /t", "delete /none", "addauth digest u:p", "config", "reconfig -remove 3", "nosuch", "aget /t",
        "aset /t more", "als /t", "aexists /t", "acreate /t/a", "adelete /t/a", "async /t", "als2 /t", "acreate2 /t/a2",
        "help", "myid", "verbose", "verbose", "create +e /t/mine", "reinit", "myid", "exists /t/mine",
    ];

    [Fact]
    public async Task ZkCli_prints_the_same_output_for_an_Apache_and_a_Coordination_server()
    {
        Peers.Require(Peer.ZkCli);
        Assert.Equal(await ShellAsync(own: false), await ShellAsync(own: true));
    }

    [Fact]
    public async Task The_C_client_shell_prints_the_same_output_for_an_Apache_and_a_Coordination_server()
    {
        Peers.Require(Peer.CClient);
        Assert.Equal(await ShellOfCAsync(own: false), await ShellOfCAsync(own: true));
    }

    [Theory]
    [InlineData("a\n\nWATCHER::\n\nWatchedEvent one\nb\nc\n")]
    [InlineData("a\nb\n\nWATCHER::\n\nWatchedEvent one\nc\n")]
    [InlineData("a\n\nWATCHER::\nb\n\nWatchedEvent one\nc\n")]
    [InlineData("a\nb\n\nWATCHER::\nc\n\nWatchedEvent one\n")]
    public void Normalizing_a_transcript_moves_watch_events_to_the_end(string output) =>
        Assert.Equal("a\nb\nc\n--- events\nWatchedEvent one", Transcript.Normalize(output, 1));

    [Theory]
    [InlineData("a\n\nWATCHER::\n\nWatchedEvent one\n")]
    [InlineData("a\n\nWATCHER::\n\nWatchedEvent one\n\nWATCHER::\n\nWatchedEvent state:Closed type:None path:null\n")]
    [InlineData("a\n\nWATCHER::\n\nWatchedEvent state:Disconnected type:None path:null\n\nWATCHER::\n\nWatchedEvent one\n")]
    public void Normalizing_a_transcript_removes_the_events_printed_when_the_client_closes(string output) =>
        Assert.Equal("a\n--- events\nWatchedEvent one", Transcript.Normalize(output, 1));

    private static async Task<string> ShellAsync(bool own)
    {
        await using ServerProcess server = await StartAsync(own);
        ProcessResult result = await ProcessRunner.RunAsync(
            Peers.ZkCli,
            ["-server", server.ConnectionString],
            new ProcessOptions
            {
                Input = string.Join('\n', ShellCommands).Replace("SERVER", server.ConnectionString, StringComparison.Ordinal)
                    .Replace("FILE", Path.Combine(AppContext.BaseDirectory, "Clients", "members.cfg"), StringComparison.Ordinal) + "\n",
            },
            Cancellation);
        Assert.False(result.TimedOut, result.Everything);
        string[] both = [Transcript.Normalize(result.Output, server.Port), Transcript.Normalize(result.Error, server.Port)];
        return string.Join("\n=== error\n", both);
    }

    /// <summary>
    /// Runs the C client's shell one command at a time. Each command is followed by a failing create, whose error marks the end of that
    /// command's output. A read cannot be the marker, because the shell's main thread prints read results. The shell's two threads
    /// interleave their output, so each command's lines are sorted. All output goes to standard error, except the session IDs, which the
    /// shell buffers until it exits.
    /// </summary>
    private static async Task<string> ShellOfCAsync(bool own)
    {
        await using ServerProcess server = await StartAsync(own);
        await using RunningProcess shell = RunningProcess.Start(Peers.CClient, [server.ConnectionString]);
        await shell.WaitForTextAsync("Got a new session id", Hang.Limit, Cancellation);
        List<string> transcript = [];
        int from = shell.Error.Length;
        for (int i = 0; i < CommandsOfC.Length; i++)
        {
            await shell.WriteInputAsync($"{CommandsOfC[i]}\ncreate /none/fence{i}\n");
            await shell.WaitForTextAsync($"[/none/fence{i}]: rc = -101", Hang.Limit, Cancellation);
            string output = shell.Error;
            int end = output.LastIndexOf('\n') + 1;
            IEnumerable<string> lines = Transcript.Normalize(output[from..end], server.Port).Split('\n')
                .Select(static line => line.Trim()).Where(static line => !line.Contains("fence", StringComparison.Ordinal)).Order(StringComparer.Ordinal);
            transcript.Add($"{CommandsOfC[i]}\n{string.Join("\n  ", lines)}");
            from = end;
        }

        Assert.Contains(transcript, static response => response.Contains("rc = 0", StringComparison.Ordinal));
        await shell.WriteInputAsync("quit\n");
        await shell.WaitForExitAsync(Cancellation);
        transcript.Add(Transcript.Normalize(shell.Output, server.Port));
        Assert.Contains("session Id = ID1", transcript[^1], StringComparison.Ordinal);
        return string.Join('\n', transcript);
    }

    private static async Task<ServerProcess> StartAsync(bool own) => own
        ? await CoordinationProcess.StartAsync(cancellationToken: Cancellation)
        : await ApacheServer.StartAsync(cancellationToken: Cancellation);
}
