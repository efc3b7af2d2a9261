using System.Diagnostics;
using System.Net.Sockets;
using System.Text;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Server.Tests.Hosting.Isolation;

/// <summary>Three server processes and the writes that they have acknowledged. A test corrupts the data of one or two of them.</summary>
internal sealed class IsolationRun : IAsyncDisposable
{
    public const int LossAccepted = 711;
    public const int OtherEnsemble = 740;
    public const int CommittedDataMissing = 741;
    public const int MemberHasMoreData = 742;
    public const int Damaged = 743;
    public const int Repaired = 744;
    public const int QuarantineFull = 745;
    public const int NoDigestQuorum = 746;
    public const int HistoryElsewhere = 747;
    public const int ExcludedAsForeign = 931;

    /// <summary>How long to watch a member that must not serve. This is long enough for several elections.</summary>
    private static readonly TimeSpan Observation = TimeSpan.FromSeconds(1);

    private readonly List<string> _acknowledged = [];

    public IsolationRun(ProcessEnsembleOptions? options = null)
    {
        LinuxOnly.Require();
        Ensemble = ProcessEnsemble.Create(options ?? new ProcessEnsembleOptions());
    }

    public ProcessEnsemble Ensemble { get; }

    public MemberProcess[] All => [.. Ensemble.Members];

    public MemberProcess this[int id] => Ensemble.Members[id - 1];

    /// <summary>Returns data that is unique to a znode, so that a test can find that znode's record in a file.</summary>
    public static string ValueOf(string path) => $"value of {path};";

    /// <summary>Starts the members that are down, and waits until all of them serve.</summary>
    /// <returns>The leader.</returns>
    public Task<MemberProcess> ServeAsync(params MemberProcess[] members)
    {
        foreach (MemberProcess member in members.Where(static member => !member.IsRunning))
            member.Start();
        return Ensemble.ServesAsync(members, Cancellation);
    }

    public async Task<(MemberProcess Leader, MemberProcess First, MemberProcess Second)> ServeAllAsync()
    {
        MemberProcess leader = await ServeAsync(All);
        MemberProcess[] followers = [.. All.Where(member => member != leader)];
        return (leader, followers[0], followers[1]);
    }

    /// <summary>Starts a member as a standalone server. Its next start uses the ensemble configuration again.</summary>
    public async Task ServeStandaloneAsync(MemberProcess member)
    {
        StartStandalone(member);
        await WaitAsync(async () => await member.ModeAsync(Cancellation) == "standalone", "the standalone server does not serve");
        member.WriteConfiguration();
    }

    public void StartStandalone(MemberProcess member)
    {
        member.WriteConfiguration();
        string[] lines = File.ReadAllLines(member.ConfigurationFile);
        File.WriteAllLines(member.ConfigurationFile, lines.Except(Ensemble.Lines, StringComparer.Ordinal));
        member.Start();
    }

    public static async Task StopAsync(params MemberProcess[] members)
    {
        foreach (MemberProcess member in members)
            Assert.True(await member.StopAsync(), member.ToString());
    }

    /// <summary>Creates the znodes /prefix0, /prefix1 and so on.</summary>
    public async Task WriteAsync(MemberProcess member, string prefix, int count = 500)
    {
        string[] paths = [.. Enumerable.Range(0, count).Select(i => $"/{prefix}{i}")];
        RawReply[] replies = await CallAsync(
            member, OpCode.Create, paths, static path => RawRequests.Create(path, Encoding.ASCII.GetBytes(ValueOf(path))));

        // After a lost connection, the first attempt may have created the znode.
        Assert.All(replies, static reply => Assert.True(reply.Header.Error is ErrorCode.Ok or ErrorCode.NodeExists, $"{reply.Header}"));
        _acknowledged.AddRange(paths);
    }

    /// <summary>Removes writes that the test has deliberately lost from the list of expected znodes.</summary>
    public void Forget(string prefix) => _acknowledged.RemoveAll(path => path.StartsWith($"/{prefix}", StringComparison.Ordinal));

    /// <summary>Asserts that each member has exactly the acknowledged znodes, with the right data.</summary>
    public async Task HaveAllWritesAsync(params MemberProcess[] members)
    {
        foreach (MemberProcess member in members)
        {
            string[] listed = await ChildrenAsync(member, "/");
            string[] paths = [.. listed.Where(static path => path != "/zookeeper")];
            int lost = _acknowledged.Except(paths, StringComparer.Ordinal).Count();
            int foreign = paths.Except(_acknowledged, StringComparer.Ordinal).Count();
            if (lost + foreign > 0)
                Assert.Fail($"server.{member.Id} lacks {lost} acknowledged znodes and has {foreign} others.\n{Ensemble}");

            RawReply[] replies = await CallAsync(member, OpCode.GetData, paths, static path => new GetDataRequest(path, Watch: false));
            Assert.Equal(paths.Select(ValueOf), replies.Select(static reply => Encoding.ASCII.GetString(reply.As<GetDataResponse>().Data!)));
        }
    }

    /// <summary>Returns the paths of a znode's children, after a <c>sync</c>.</summary>
    public async Task<string[]> ChildrenAsync(MemberProcess member, string parent)
    {
        RawReply[] replies = await CallAsync(member, OpCode.GetChildren, [parent], static path => new GetChildrenRequest(path, false));
        return [.. replies[0].As<GetChildrenResponse>().Children!.Select(name => $"{parent.TrimEnd('/')}/{name}")];
    }

    /// <summary>Waits until one of the members has logged the error since its last start, and returns the log line.</summary>
    public Task<string> ErrorAsync(int eventId, params MemberProcess[] members) => LoggedAsync("fail", eventId, members);

    public Task<string> WarningAsync(int eventId, params MemberProcess[] members) => LoggedAsync("warn", eventId, members);

    public static bool HasLogged(MemberProcess member, int eventId) =>
        member.Process.Output.Contains($"Coordination.Server[{eventId}]", StringComparison.Ordinal);

    /// <summary>Asserts that the members keep running but serve no clients for the <see cref="Observation"/> period.</summary>
    public async Task AssertNotServingAsync(params MemberProcess[] members)
    {
        long start = Stopwatch.GetTimestamp();
        do
        {
            await Task.Delay(50, Cancellation);
            foreach (MemberProcess member in members)
            {
                if (await member.ModeAsync(Cancellation) is { } mode)
                    Assert.Fail($"server.{member.Id} serves as {mode}.\n{Ensemble}");
            }
        }
        while (Stopwatch.GetElapsedTime(start) < Observation);
    }

    /// <summary>Waits until the members report the same ensemble identity, and returns it.</summary>
    public async Task<string> IdentityAsync(params MemberProcess[] members)
    {
        const string Key = "zk_ensemble_id\t";
        string?[] identities = [];
        await WaitAsync(
            async () =>
            {
                string[] responses = await Task.WhenAll(members.Select(static member => member.SendCommandAsync("mntr", Cancellation)));
                identities = [.. responses.Select(static response =>
                    response.Split('\n').FirstOrDefault(static line => line.StartsWith(Key, StringComparison.Ordinal))?[Key.Length..])];
                return identities.All(identity => identity is { Length: 32 } && identity == identities[0]);
            },
            "the members do not report one identity");
        Assert.Matches("^[0-9a-f]*[1-9a-f][0-9a-f]*$", identities[0]);
        return identities[0]!;
    }

    public async Task<int> ExitCodeAsync(MemberProcess member)
    {
        await WaitAsync(() => Task.FromResult(member.Process.HasExited), $"server.{member.Id} keeps running");
        await member.Process.WaitForExitAsync(Cancellation);
        return member.Process.ExitCode;
    }

    public Task WaitAsync(Func<Task<bool>> condition, string failure) =>
        Eventually.HoldsAsync(condition, () => $"{failure}\n{Ensemble}");

    public ValueTask DisposeAsync() => Ensemble.DisposeAsync();

    private async Task<string> LoggedAsync(string level, int eventId, MemberProcess[] members)
    {
        string? line = null;
        await WaitAsync(
            () =>
            {
                if (members.FirstOrDefault(static member => member.Process.HasExited) is { } ended)
                    Assert.Fail($"server.{ended.Id} has exited with code {ended.Process.ExitCode}.\n{Ensemble}");
                line = members.SelectMany(static member => member.Process.Output.Split('\n').SkipLast(1))
                    .FirstOrDefault(text => text.Contains($"{level}: Coordination.Server[{eventId}]", StringComparison.Ordinal));
                return Task.FromResult(line is not null);
            },
            $"event {eventId} is not logged by server {string.Join(" or ", members.Select(static member => member.Id))}");
        return line!;
    }

    /// <summary>Sends one request per path in a new session, after a <c>sync</c>. Starts over if the connection is lost.</summary>
    private async Task<RawReply[]> CallAsync<T>(MemberProcess member, OpCode operation, string[] paths, Func<string, T> request)
        where T : IJuteRecord<T>
    {
        List<RawReply> replies = [];
        await WaitAsync(
            async () =>
            {
                try
                {
                    replies.Clear();
                    using RawClient client = await RawClient.ConnectAsync(member.Endpoint);
                    if ((await client.CallAsync(OpCode.Sync, new SyncRequest("/"))).Header.Error != ErrorCode.Ok)
                        return false;
                    foreach (string[] batch in paths.Chunk(250))
                    {
                        foreach (string path in batch)
                            await client.SendAsync(operation, request(path));
                        for (int i = 0; i < batch.Length; i++)
                            replies.Add(await client.ReadReplyAsync() ?? throw new IOException("The server closed the connection."));
                    }

                    await client.CallAsync(OpCode.CloseSession, default(EmptyRecord));
                    return true;
                }
                catch (Exception e) when (e is IOException or SocketException)
                {
                    return false;
                }
            },
            $"server.{member.Id} does not answer {operation}");
        return [.. replies];
    }
}
