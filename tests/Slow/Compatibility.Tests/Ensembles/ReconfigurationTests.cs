using System.Diagnostics;
using System.Globalization;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

/// <summary>
/// Coordination's client and Apache's shell add members, remove members and change their roles, in pure and mixed ensembles.
/// </summary>
public sealed class ReconfigurationTests
{
    [Theory]
    [InlineData("oooo")]
    [InlineData("aoao")]
    [InlineData("oaoa")]
    public async Task Membership_changes_made_while_clients_are_active_take_effect_and_survive_a_restart(string kinds)
    {
        await using ProcessEnsemble ensemble = await StartAsync(kinds);
        MemberProcess old = await ensemble.ServesAsync(Cancellation);
        await using CoordinationClient client = new(new CoordinationOptions { ConnectionString = ensemble.ConnectionString });
        await client.CreateAsync("/before", cancellationToken: Cancellation);
        QuorumConfiguration first = (await client.GetConfigAsync(Cancellation))!;
        Assert.Equal([1L, 2, 3, 4], first.Members.Select(static member => member.Id));
        await using IAsyncEnumerator<QuorumConfiguration> seen = client.WatchConfigAsync(Cancellation).GetAsyncEnumerator(Cancellation);
        await NextAsync(seen, ensemble);

        // The removed leader designates a successor and becomes a non-voting follower. Send the request to a Coordination member, because
        // an Apache successor disconnects its clients, sometimes before it has responded.
        MemberProcess asked = ensemble.Members.First(member => member != old && member.Kind == MemberKind.Current);
        string output = await SendCommandAsync(asked, "reconfig", "-remove", $"{old.Id}");
        Assert.True(output.Contains("Committed new configuration", StringComparison.Ordinal), $"{output}\n{ensemble}");
        await NextAsync(seen, ensemble);
        Assert.Null(seen.Current.Find(old.Id));
        Assert.Contains($"version={seen.Current.Version:x}", output, StringComparison.Ordinal);
        MemberProcess next = await ensemble.ServesAsync(Cancellation);
        Assert.NotEqual(old.Id, next.Id);
        await WriteAsync(client, "/without");

        var back = new Reconfiguration { Joining = [MemberOf(ensemble, old, QuorumRole.Participant)], ExpectedVersion = seen.Current.Version };
        await Assert.ThrowsAsync<VersionMismatchException>(
            async () => await client.ReconfigureAsync(back with { ExpectedVersion = first.Version }, Cancellation));
        await ChangeAsync(client, back, whole => whole.Find(old.Id) is not null);

        // A voter becomes an observer.
        MemberProcess observer = ensemble.Members.First(member => member != old && member != next);
        QuorumConfiguration last = await ChangeAsync(
            client,
            new Reconfiguration { Joining = [MemberOf(ensemble, observer, QuorumRole.Observer)] },
            whole => whole.Find(observer.Id)?.Role == QuorumRole.Observer);
        await Eventually.HoldsAsync(async () => await observer.ModeAsync(Cancellation) == "observer", ensemble.ToString);
        await WriteAsync(client, "/observed");

        await Task.WhenAll(ensemble.Members.Select(static member => member.KillAsync()));
        ensemble.StartAll();
        await ensemble.ServesAsync(Cancellation);
        Assert.Equal("observer", await observer.ModeAsync(Cancellation));
        await WriteAsync(client, "/after");
        Assert.Equal($"{last}", $"{await client.GetConfigAsync(Cancellation)}");
        foreach (MemberProcess member in ensemble.Members)
        {
            Assert.Contains($".dynamic.{last.Version:x}", await File.ReadAllTextAsync(member.ConfigurationFile, Cancellation), StringComparison.Ordinal);
            Assert.False(File.Exists(member.ConfigurationFile + ".dynamic.next"));
        }
    }

    [Fact]
    public async Task A_follower_that_requests_leadership_becomes_the_leader()
    {
        await using ProcessEnsemble ensemble = await StartAsync("oooo");
        MemberProcess old = await ensemble.ServesAsync(Cancellation);
        MemberProcess next = ensemble.Members.First(member => member != old);
        Assert.Contains("not in the whitelist", await next.SendCommandAsync("ydld", Cancellation), StringComparison.Ordinal);
        Assert.Equal("Sent leadership request to leader.\n", await next.SendCommandAsync("rqld", Cancellation));
        long asked = Stopwatch.GetTimestamp();
        await Eventually.HoldsAsync(
            async () =>
            {
                if (await next.ModeAsync(Cancellation) == "leader")
                    return true;

                // One slow fsync can make the leader reject the transfer, so the request is repeated.
                if (Stopwatch.GetElapsedTime(asked) > TimeSpan.FromSeconds(1))
                {
                    await next.SendCommandAsync("rqld", Cancellation);
                    asked = Stopwatch.GetTimestamp();
                }

                return false;
            },
            ensemble.ToString);
        Assert.Equal(next, await ensemble.ServesAsync(Cancellation));
    }

    [Fact]
    public async Task A_client_with_FollowEnsemble_survives_the_replacement_of_all_its_initial_servers()
    {
        await using ProcessEnsemble ensemble = await StartAsync("oooo");
        await using CoordinationClient administrator = new(new CoordinationOptions { ConnectionString = ensemble.ConnectionString });
        await ChangeAsync(administrator, new Reconfiguration { Leaving = [3, 4] }, static whole => whole.Members.Count == 2);
        string reported = $"{ensemble.Members[0].ConnectionString},{ensemble.Members[1].ConnectionString}";
        await using CoordinationClient follower = new(new CoordinationOptions { ConnectionString = reported, FollowEnsemble = true });
        await using CoordinationClient other = new(new CoordinationOptions { ConnectionString = reported, OperationTimeout = TimeSpan.FromSeconds(3) });
        await other.ConnectAsync(Cancellation);
        long session = (await follower.ConnectAsync(Cancellation)).Id;
        await using IAsyncEnumerator<QuorumConfiguration> seen = follower.WatchConfigAsync(Cancellation).GetAsyncEnumerator(Cancellation);

        // All of the client's servers are replaced while the client is connected.
        QuorumMember[] joining = [.. ensemble.Members.Skip(2).Select(member => MemberOf(ensemble, member, QuorumRole.Participant))];
        await ChangeAsync(administrator, new Reconfiguration { Joining = joining }, static whole => whole.Members.Count == 4);
        await ChangeAsync(administrator, new Reconfiguration { Leaving = [1, 2] }, static whole => whole.Members.Count == 2);
        do
            await NextAsync(seen, ensemble);
        while (seen.Current.Find(1) is not null || seen.Current.Find(2) is not null);
        await ensemble.Members[0].KillAsync();
        await ensemble.Members[1].KillAsync();

        await WriteAsync(follower, "/on-the-new-ones");
        Assert.Equal(session, follower.Session.Id);
        await Assert.ThrowsAsync<ConnectionUnavailableException>(async () => await other.TryGetAsync("/on-the-new-ones", Cancellation));
    }

    [Fact]
    public async Task A_member_can_become_leader_after_its_ports_are_reconfigured()
    {
        await using ProcessEnsemble ensemble = await StartAsync("ooo");
        MemberProcess moved = ensemble.Members[^1];
        int[] ports = LoopbackPort.Free(2);
        QuorumMember next = new(
            moved.Id, QuorumRole.Participant, [new QuorumAddress("127.0.0.1", ports[0], ports[1])], new HostPort("127.0.0.1", moved.ClientPort));
        await using CoordinationClient client = new(new CoordinationOptions { ConnectionString = ensemble.ConnectionString });
        await ChangeAsync(client, new Reconfiguration { Joining = [next] }, whole => next.Equals(whole.Find(moved.Id)));
        MemberProcess old = await ensemble.ServesAsync(Cancellation);
        Assert.NotEqual(moved.Id, old.Id);

        // After this write, the member with the new ports has the full history. With equal histories, the highest ID is elected.
        await using CoordinationClient there = new(new CoordinationOptions { ConnectionString = moved.ConnectionString });
        await WriteAsync(there, "/before");
        await old.KillAsync();
        Assert.Equal(moved.Id, (await ensemble.ServesAsync(Cancellation)).Id);
        await WriteAsync(client, "/after");
        old.Start();
        await ensemble.ServesAsync(Cancellation);
    }

    internal static Task<ProcessEnsemble> StartAsync(string kinds) => ProcessEnsemble.StartAsync(
        new ProcessEnsembleOptions
        {
            Kinds = [.. kinds.Select(static kind => kind == 'o' ? MemberKind.Current : MemberKind.Apache)],
            Configuration = new Dictionary<string, string>
            {
                ["reconfigEnabled"] = "true",

                // By default, the server caps session timeouts at 20 ticks, which is less than these clients request.
                ["maxSessionTimeout"] = "60000",
                ["skipACL"] = "yes",
                ["4lw.commands.whitelist"] = "srvr,rqld",
            },
        },
        Cancellation);

    internal static QuorumMember MemberOf(ProcessEnsemble ensemble, MemberProcess member, QuorumRole role)
    {
        string line = ensemble.Lines[(int)member.Id - 1];
        QuorumMember plain = QuorumMember.Parse(member.Id, line[(line.IndexOf('=', StringComparison.Ordinal) + 1)..]);
        return new QuorumMember(member.Id, role, plain.Addresses, new HostPort("127.0.0.1", member.ClientPort));
    }

    private static async Task NextAsync(IAsyncEnumerator<QuorumConfiguration> seen, ProcessEnsemble ensemble)
    {
        Task<bool> next = seen.MoveNextAsync().AsTask();
        Assert.True(
            await Task.WhenAny(next, Task.Delay(Hang.Limit, Cancellation)) == next,
            $"the client did not receive the new configuration\n{ensemble}");
        Assert.True(await next);
    }

    /// <summary>
    /// Applies a reconfiguration with retries. Apache servers disconnect their clients during a reconfiguration, so after a lost response
    /// this method reads the configuration to find the outcome. It also retries while too few new members have caught up or no server is
    /// available.
    /// </summary>
    internal static async Task<QuorumConfiguration> ChangeAsync(
        CoordinationClient client, Reconfiguration change, Func<QuorumConfiguration, bool> isDone)
    {
        long started = Stopwatch.GetTimestamp();
        bool mayBeDone = false;
        while (true)
        {
            try
            {
                if (mayBeDone)
                {
                    await client.SyncAsync(ZnodePath.Root, Cancellation);
                    if (await client.GetConfigAsync(Cancellation) is { } there && isDone(there))
                        return there;
                    mayBeDone = false;
                }

                QuorumConfiguration whole = await client.ReconfigureAsync(change, Cancellation);
                Assert.True(isDone(whole), $"{whole}");
                return whole;
            }
            catch (OutcomeUnknownException)
            {
                mayBeDone = true;
            }
            catch (CoordinationException e) when (IsTooEarly(e) && Stopwatch.GetElapsedTime(started) < Hang.Limit)
            {
                await Task.Delay(100, Cancellation);
            }
        }
    }

    private static bool IsTooEarly(CoordinationException rejection) =>
        rejection is ConnectionUnavailableException || rejection.Code == ErrorCode.NewConfigNoQuorum;

    /// <summary>Creates a znode, and retries if the leader changes.</summary>
    internal static async Task WriteAsync(CoordinationClient client, ZnodePath path)
    {
        for (int attempt = 0; ; attempt++)
        {
            try
            {
                await client.CreateAsync(path, cancellationToken: Cancellation);
                return;
            }
            catch (ZnodeExistsException) when (attempt > 0)
            {
                return;
            }
            catch (Exception e) when (e is OutcomeUnknownException or ConnectionUnavailableException or SessionLostException && attempt < 20)
            {
                // Retries.
            }
        }
    }

    /// <summary>Runs a command in Apache's shell and returns its output.</summary>
    internal static async Task<string> SendCommandAsync(MemberProcess member, params string[] words)
    {
        ProcessResult result = await ProcessRunner.RunAsync(
            Peers.Java,
            [
                "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "-cp", Peers.ZooKeeperClassPath,
                "org.apache.zookeeper.ZooKeeperMain", "-server", string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{member.ClientPort}"), .. words,
            ],
            new ProcessOptions { Timeout = Hang.Limit },
            Cancellation);
        return result.Everything;
    }
}
