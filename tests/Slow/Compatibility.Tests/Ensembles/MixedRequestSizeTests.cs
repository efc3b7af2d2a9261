using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

/// <summary>All members share a <c>zoo.cfg</c> that raises <c>jute.maxbuffer</c>. Apache ignores that setting in <c>zoo.cfg</c>.</summary>
public sealed class MixedRequestSizeTests
{
    private const string Setting = "jute.maxbuffer";

    [Fact]
    public async Task Large_write_is_rejected_until_the_last_Apache_member_is_replaced()
    {
        await using ProcessEnsemble ensemble = await StartAsync(MemberKind.Apache, MemberKind.Current, MemberKind.Current);
        MemberProcess first = ensemble.Members[0];
        await first.KillAsync();
        MemberProcess leader = await ensemble.ServesAsync(Cancellation);
        foreach (MemberProcess member in ensemble.Members.Skip(1))
            Assert.Equal(ErrorCode.BadArguments, await WriteLargeAsync(member, "/rejected"));
        await LogsSettingAsync(leader, $"-D{Setting}");

        first.Start();
        leader = await ensemble.ServesAsync(Cancellation);
        Assert.Equal(ErrorCode.BadArguments, await WriteLargeAsync(leader, "/rejected"));
        using (RawClient client = await EnsembleInspector.ConnectAsync(first))
            await EnsembleInspector.CreateAsync(client, "/apache");

        await first.KillAsync();
        first.Kind = MemberKind.Current;
        first.Start();
        await ensemble.ServesAsync(Cancellation);
        Assert.Equal(ErrorCode.Ok, await WriteLargeAsync(first, "/accepted"));
        await first.KillAsync();
        Assert.Equal(ErrorCode.Ok, await WriteLargeAsync(await ensemble.ServesAsync(Cancellation), "/accepted-while-down"));

        // A member whose request size limit is too small cannot catch up, and its log names the setting to raise.
        string[] lines = await File.ReadAllLinesAsync(first.ConfigurationFile, Cancellation);
        await File.WriteAllLinesAsync(
            first.ConfigurationFile, lines.Where(static line => !line.StartsWith(Setting, StringComparison.Ordinal)), Cancellation);
        first.Start();
        await LogsSettingAsync(first, $"Set {Setting}");
    }

    [Fact]
    public async Task Follower_of_an_Apache_leader_rejects_a_large_write_and_keeps_its_clients()
    {
        await using ProcessEnsemble ensemble = await StartAsync(MemberKind.Current, MemberKind.Apache, MemberKind.Apache);
        MemberProcess follower = ensemble.Members[0];
        await follower.KillAsync();
        await ensemble.ServesAsync(Cancellation);
        follower.Start();
        Assert.Equal(MemberKind.Apache, (await ensemble.ServesAsync(Cancellation)).Kind);

        Assert.Equal(ErrorCode.BadArguments, await WriteLargeAsync(follower, "/rejected"));
        await LogsSettingAsync(follower, $"-D{Setting}");
    }

    private static Task<ProcessEnsemble> StartAsync(params MemberKind[] kinds)
    {
        Peers.Require(Peer.Apache);
        Dictionary<string, string> configuration = new(StringComparer.Ordinal)
        {
            [Setting] = "4194304",
            ["initLimit"] = "120",
        };
        return ProcessEnsemble.StartAsync(new ProcessEnsembleOptions { Kinds = kinds, Configuration = configuration }, Cancellation);
    }

    /// <summary>Writes 3 MB, and checks that the same connection can still write afterward.</summary>
    private static async Task<ErrorCode> WriteLargeAsync(MemberProcess member, string path)
    {
        using RawClient client = await EnsembleInspector.ConnectAsync(member);
        RawReply reply = await client.CallAsync(OpCode.Create, new CreateRequest(path, new byte[3_000_000], Acl.Open, CreateMode.Persistent));
        await EnsembleInspector.CreateAsync(client, "/small", CreateMode.PersistentSequential);
        return reply.Header.Error;
    }

    private static Task LogsSettingAsync(MemberProcess member, string text) => Eventually.HoldsAsync(
        () => member.ToString().Contains(text, StringComparison.Ordinal), member.ToString);
}
