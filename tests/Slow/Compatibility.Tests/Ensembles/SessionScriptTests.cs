using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

/// <summary>
/// Sends the same requests to an Apache ensemble and a Coordination ensemble, and compares what clients see of local sessions and read-only
/// members.
/// </summary>
public sealed class SessionScriptTests
{
    /// <summary>
    /// The transcript label for resuming a session unknown to the read-only member. Only Apache reports that session as expired.
    /// </summary>
    private const string Unheard = "stranger, elsewhere";

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public Task Local_sessions_behave_as_in_Apache(bool upgrades) => CompareAsync(LocalSessionsAsync, upgrades);

    [Theory]
    [InlineData(MemberKind.Current, MemberKind.Apache)]
    [InlineData(MemberKind.Apache, MemberKind.Current)]
    public async Task Local_sessions_behave_the_same_under_an_Apache_or_a_Coordination_leader(MemberKind first, MemberKind last)
    {
        // With equal histories, the member with the highest ID leads. The script uses the first member as its follower.
        List<string> mixed = await RunAsync([first, first, last], LocalSessionsAsync, upgrades: true);
        List<string> coordination = await RunAsync([MemberKind.Current, MemberKind.Current, MemberKind.Current], LocalSessionsAsync, upgrades: true);
        Assert.Equal(string.Join('\n', coordination), string.Join('\n', mixed));
    }

    [Fact]
    public async Task A_read_only_member_responds_as_in_Apache()
    {
        (List<string> apache, List<string> coordination) = await RunBothAsync(ReadOnlyAsync, upgrades: true);
        int chosen = apache.FindIndex(static line => line.StartsWith(Unheard, StringComparison.Ordinal));
        Assert.StartsWith(Unheard + ": timeout 0, no session", apache[chosen], StringComparison.Ordinal);
        Assert.Equal(Unheard + ": closed", coordination[chosen]);

        apache.RemoveAt(chosen);
        coordination.RemoveAt(chosen);
        Assert.Equal(string.Join('\n', apache), string.Join('\n', coordination));
    }

    private static async Task CompareAsync(Func<ProcessEnsemble, SessionScript, Task> run, bool upgrades)
    {
        (List<string> apache, List<string> coordination) = await RunBothAsync(run, upgrades);
        Assert.Equal(string.Join('\n', apache), string.Join('\n', coordination));
        Assert.NotEmpty(apache);
    }

    private static async Task<(List<string> Apache, List<string> Coordination)> RunBothAsync(Func<ProcessEnsemble, SessionScript, Task> run, bool upgrades) =>
        (await RunAsync([MemberKind.Apache, MemberKind.Apache, MemberKind.Apache], run, upgrades),
            await RunAsync([MemberKind.Current, MemberKind.Current, MemberKind.Current], run, upgrades));

    private static async Task<List<string>> RunAsync(MemberKind[] kinds, Func<ProcessEnsemble, SessionScript, Task> run, bool upgrades)
    {
        ProcessEnsembleOptions options = new()
        {
            Kinds = kinds,
            Configuration = new Dictionary<string, string>
            {
                ["localSessionsEnabled"] = "true",
                ["localSessionsUpgradingEnabled"] = upgrades ? "true" : "false",

                // The test must not lose a connection, and a busy machine can stall for longer than the default limit of five seconds.
                ["syncLimit"] = "20",
            },
            SystemProperties = new Dictionary<string, string> { ["readonlymode.enabled"] = "true" },
        };
        await using ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(options, TestContext.Current.CancellationToken);
        using SessionScript script = new(ensemble);
        await run(ensemble, script);
        return script.Protocol;
    }

    private static async Task LocalSessionsAsync(ProcessEnsemble ensemble, SessionScript script)
    {
        (MemberProcess leader, MemberProcess follower) = await script.RolesAsync();
        MemberProcess other = ensemble.Members.First(member => member != leader && member != follower);
        foreach ((string role, MemberProcess member) in new[] { ("leader", leader), ("follower", follower) })
        {
            script.Note($"at the {role}");
            RawClient client = await script.ConnectAsync("new", member);

            // At the start of an epoch, only the leader reports a zxid in that epoch. After one write, all members report the same zxid.
            await script.SendCommandAsync(client, OpCode.Create, Create($"/{role}", CreateMode.Persistent));
            long before = await SessionScript.ZxidAsync(member);
            RawClient another = await script.ConnectAsync("another", member, timeout: 90_000);
            script.Note($"  {await SessionScript.ZxidAsync(member) - before} transactions");
            await script.CountAsync(another, member, OpCode.SetData, new SetDataRequest($"/{role}", [1], -1));
            await script.CountAsync(another, member, OpCode.CloseSession, default(EmptyRecord));
            await script.AwaitEndAsync("it", another);

            await script.ConnectAsync("elsewhere", other, client);
            RawClient again = await script.ConnectAsync("again", member, client);
            await script.AwaitEndAsync("the earlier connection", client);
            await script.ConnectAsync("with a wrong password", member, again, password: new byte[16]);
            RawClient fresh = await script.ConnectAsync("fresh", member);
            await script.CountAsync(fresh, member, OpCode.Multi, new MultiRequest([
                Operation($"/{role}/m", CreateMode.Persistent), Operation($"/{role}/me", CreateMode.Ephemeral)]));
            await script.CountAsync(fresh, member, OpCode.Exists, new ExistsRequest($"/{role}/me", false));
            await script.CountAsync(fresh, member, OpCode.Create, Create($"/{role}/e", CreateMode.Ephemeral));
            await script.CountAsync(fresh, member, OpCode.Create, Create($"/{role}/e", CreateMode.Ephemeral));
            await script.CountAsync(fresh, member, OpCode.Exists, new ExistsRequest($"/{role}/e", false));
            await script.CountAsync(fresh, member, OpCode.Create, Create($"/{role}/x/y", CreateMode.Ephemeral));
            await script.CountAsync(fresh, member, OpCode.Create, Create($"/{role}/s", CreateMode.EphemeralSequential));
            RawClient moved = await script.ConnectAsync("fresh, elsewhere", other, fresh);
            await script.SendCommandAsync(moved, OpCode.Sync, new SyncRequest("/"));
            await script.SendCommandAsync(moved, OpCode.Exists, new ExistsRequest($"/{role}/e", false));
            await script.SendCommandAsync(moved, OpCode.CloseSession, default(EmptyRecord));
            RawClient silent = await script.ConnectAsync("silent", member, timeout: 100);
            await script.AwaitEndAsync("silent", silent);
            await script.ConnectAfterEndAsync("silent, again", member, silent);
        }
    }

    private static async Task ReadOnlyAsync(ProcessEnsemble ensemble, SessionScript script)
    {
        (MemberProcess leader, MemberProcess alone) = await script.RolesAsync();
        MemberProcess other = ensemble.Members.First(member => member != leader && member != alone);
        RawClient owner = await script.ConnectAsync("owner", alone);
        await script.SendCommandAsync(owner, OpCode.Create, Create("/e", CreateMode.Ephemeral));
        await script.SendCommandAsync(owner, OpCode.Create, Create("/a", CreateMode.Persistent));
        RawClient outsider = await script.ConnectAsync("stranger", other);
        script.Note($"isro {await alone.SendCommandAsync("isro")}");
        await leader.KillAsync();
        await other.KillAsync();
        await script.AwaitEndAsync("owner", owner);
        await SessionScript.AssertResponseAsync(alone, "isro", "ro");
        string[] lines = (await alone.SendCommandAsync("srvr")).Split('\n');
        script.Note(string.Join(", ", lines.Where(static line => line.StartsWith("READ", StringComparison.Ordinal) || line.StartsWith("Mode", StringComparison.Ordinal))));

        await script.ConnectAsync("a writer", alone);
        await script.ConnectAsync("an old client", alone, readOnly: null);
        await script.ConnectAsync("a client with a newer zxid", alone, readOnly: true, seen: long.MaxValue);
        await script.ConnectAsync("owner", alone, owner, readOnly: true);
        await script.ConnectAsync("owner, wrong password", alone, owner, readOnly: true, password: new byte[16]);
        await script.ConnectAsync(Unheard, alone, outsider, readOnly: true);
        RawClient reader = await script.ConnectAsync("reader", alone, readOnly: true);
        await ReadAndWriteAsync(script, reader);
        RawClient again = await script.ConnectAsync("reader, again", alone, reader, readOnly: true);
        await script.AwaitEndAsync("the earlier connection", reader);
        RawClient second = await script.ConnectAsync("second", alone, readOnly: true, timeout: 60_000);
        await script.SendCommandAsync(second, OpCode.CloseSession, default(EmptyRecord));
        await script.AwaitEndAsync("second", second);
        RawClient silent = await script.ConnectAsync("silent", alone, readOnly: true, timeout: 1000);
        await script.AwaitEndAsync("silent", silent);
        RawClient last = await script.ConnectAsync("last", alone, readOnly: true, timeout: 60_000);
        await script.SendCommandAsync(again, OpCode.Exists, new ExistsRequest("/a", true));

        leader.Start();
        other.Start();
        await script.AwaitEndAsync("last", last);
        await SessionScript.AssertResponseAsync(alone, "isro", "rw");
        await script.ConnectAsync("last, again", alone, last, readOnly: true);
        RawClient back = await script.ConnectAsync("owner, again", alone, owner, readOnly: true);
        await script.SendCommandAsync(back, OpCode.Exists, new ExistsRequest("/e", false));
    }

    private static async Task ReadAndWriteAsync(SessionScript script, RawClient reader)
    {
        await script.SendCommandAsync(reader, OpCode.GetData, new GetDataRequest("/a", true));
        await script.SendCommandAsync(reader, OpCode.Exists, new ExistsRequest("/e", true));
        await script.SendCommandAsync(reader, OpCode.GetChildren2, new GetChildren2Request("/", true));
        await script.SendCommandAsync(reader, OpCode.GetAllChildrenNumber, new GetAllChildrenNumberRequest("/"));
        await script.SendCommandAsync(reader, OpCode.GetEphemerals, new GetEphemeralsRequest("/"));
        await script.SendCommandAsync(reader, OpCode.AddWatch, new AddWatchRequest("/a", AddWatchMode.Persistent));
        await script.SendCommandAsync(reader, OpCode.Ping, default(EmptyRecord));
        await script.SendCommandAsync(reader, OpCode.MultiRead, new MultiRequest([new MultiOperation(OpCode.GetData, "/a")]));
        await script.SendCommandAsync(reader, OpCode.Create, Create("/b", CreateMode.Persistent));
        await script.SendCommandAsync(reader, OpCode.Create2, Create("/b", CreateMode.Ephemeral));
        await script.SendCommandAsync(reader, OpCode.CreateContainer, Create("/b", CreateMode.Container));
        await script.SendCommandAsync(reader, OpCode.Delete, new DeleteRequest("/a", -1));
        await script.SendCommandAsync(reader, OpCode.SetData, new SetDataRequest("/a", [], -1));
        await script.SendCommandAsync(reader, OpCode.SetAcl, new SetAclRequest("/a", Acl.Open, -1));
        await script.SendCommandAsync(reader, OpCode.Multi, new MultiRequest([Operation("/b", CreateMode.Persistent)]));
        await script.SendCommandAsync(reader, OpCode.Sync, new SyncRequest("/"));
        await script.SendCommandAsync(reader, OpCode.GetData, new GetDataRequest("/none", false));
    }

    private static CreateRequest Create(string path, CreateMode mode) => new(path, [], Acl.Open, mode);

    private static MultiOperation Operation(string path, CreateMode mode) => new(OpCode.Create, path, [], [.. Acl.Open], mode);
}
