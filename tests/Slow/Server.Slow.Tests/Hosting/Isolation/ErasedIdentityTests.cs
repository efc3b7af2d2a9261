using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Server.Tests.Hosting.Isolation;

/// <summary>
/// The ensemble identity, stored in <c>/zookeeper</c>, tells one ensemble's data from another's. An Apache leader lets a client
/// overwrite it. The next leader of the current version must recover the identity and protect it.
/// </summary>
public sealed class ErasedIdentityTests
{
    private const int Recovered = 760;
    private const int NoIdentity = 761;

    /// <summary>
    /// One member is down while the identity is erased. If the leader created a new identity, that member could not rejoin.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_overwritten_ensemble_identity_is_recovered_and_then_write_protected(bool isOnlyInOldFiles)
    {
        await using IsolationRun run = new(new()
        {
            Configuration = new Dictionary<string, string> { ["snapCount"] = "100", ["autopurge.snapRetainCount"] = "100" },
        });
        await run.ServeAllAsync();
        await run.WriteAsync(run[1], "a", 10);
        string identity = await run.IdentityAsync(run.All);
        await IsolationRun.StopAsync(run[3], run[2], run[1]);

        run[1].Kind = run[2].Kind = MemberKind.Apache;
        await run.ServeAsync(run[1], run[2]);
        Assert.Equal(ErrorCode.Ok, await EraseAsync(run[1]));
        for (int i = 0; i < (isOnlyInOldFiles ? 6 : 1); i++)
            await run.WriteAsync(run[1], $"b{i}-", 50);
        await IsolationRun.StopAsync(run[2], run[1]);

        // Without the commitRecord file, only old snapshots and logs have the identity.
        foreach (MemberProcess member in (MemberProcess[])[run[1], run[2]])
        {
            if (isOnlyInOldFiles)
                File.Delete(Directory.GetFiles(member.DataDirectory, "commitRecord", SearchOption.AllDirectories).Single());
            member.Kind = MemberKind.Current;
        }

        await run.ServeAsync(run[1], run[2]);
        Assert.Matches("transaction 0x[0-9a-f]{9}", await run.WarningAsync(Recovered, run[1], run[2]));
        await run.ServeAllAsync();
        Assert.Equal(ErrorCode.BadArguments, await EraseAsync(run[3]));
        Assert.Equal(identity, await run.IdentityAsync(run.All));

        await IsolationRun.StopAsync(run[3]);
        run[3].Kind = MemberKind.Apache;
        await run.ServeAllAsync();
        await run.HaveAllWritesAsync(run.All);
    }

    [Fact]
    public async Task An_upgrade_keeps_user_data_in_the_zookeeper_znode_if_the_ensemble_never_had_an_identity()
    {
        await using IsolationRun run = new(new() { Kinds = [MemberKind.Apache, MemberKind.Apache, MemberKind.Apache] });
        await run.ServeAsync(run[1], run[2]);
        Assert.Equal(ErrorCode.Ok, await EraseAsync(run[1]));
        await IsolationRun.StopAsync(run[2], run[1]);

        run[1].Kind = run[2].Kind = MemberKind.Current;
        MemberProcess leader = await run.ServeAsync(run[1], run[2]);
        using RawClient client = await RawClient.ConnectAsync(leader.Endpoint);
        RawReply reply = await client.CallAsync(OpCode.GetData, new GetDataRequest("/zookeeper", false));
        Assert.Equal("x"u8.ToArray(), reply.As<GetDataResponse>().Data);
        Assert.DoesNotMatch("restore|no longer", await run.WarningAsync(NoIdentity, leader));
    }

    private static async Task<ErrorCode> EraseAsync(MemberProcess member)
    {
        using RawClient client = await RawClient.ConnectAsync(member.Endpoint);
        return (await client.CallAsync(OpCode.SetData, new SetDataRequest("/zookeeper", "x"u8.ToArray(), -1))).Header.Error;
    }
}
