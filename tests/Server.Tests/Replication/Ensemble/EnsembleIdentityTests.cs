using System.Text;
using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Replication;

namespace Coordination.Server.Tests.Replication.Ensemble;

/// <summary>
/// The ensemble identity is the id of the ensemble, stored as the data of <c>/zookeeper</c>. No client can erase it, and a leader restores
/// an identity that was erased earlier.
/// </summary>
public sealed class EnsembleIdentityTests
{
    private const string Path = "/zookeeper";
    private const string Old = "0123456789abcdef0123456789abcdef";
    private const string New = "11111111111111111111111111111111";
    private const string Other = "22222222222222222222222222222222";

    [Fact]
    public void Leader_rejects_every_client_write_to_the_ensemble_identity()
    {
        ScriptedEnsemble cluster = Start();
        foreach (TestClient client in (TestClient[])[cluster.Leader.Connect(), cluster.Followers[0].Connect()])
        {
            Assert.Equal(ErrorCode.BadArguments, client.SetData(Path, [1]).Error);
            Assert.Equal(ErrorCode.BadArguments, client.SetData(Path, null).Error);
            Assert.Equal(ErrorCode.BadArguments, client.SetData(Path, client.GetData(Path).Read<GetDataResponse>().Data).Error);
            Assert.Equal(ErrorCode.BadArguments, client.MultiResults(new MultiOperation(OpCode.SetData, Path, [1]))[0].Error);
            Assert.Equal(ErrorCode.BadArguments, client.Delete(Path).Error);
        }

        AssertIdentity(cluster, New, version: 1);
    }

    [Fact]
    public void Standalone_server_rejects_writes_that_would_set_or_erase_an_ensemble_identity()
    {
        ReplicaOptions options = new() { SessionIdSeedMilliseconds = 1 };
        Assert.Equal(ErrorCode.BadArguments, new ReplicaDriver(options).Connect().SetData(Path, Encoding.ASCII.GetBytes($"ensemble={Old}")).Error);

        RecoveredState restored = new();
        restored.Replay(new Transaction(new TransactionHeader(0, 0, new Zxid(1), 0), EnsembleIdentity.Replace(Guid.Parse(Old)), null));
        Assert.Equal(ErrorCode.BadArguments, new ReplicaDriver(options, restored).Connect().SetData(Path, [1]).Error);
    }

    /// <summary>
    /// Release 0.1.1 and the clients read the identity only if the znode's data version is 1. They therefore never mistake the rewritten
    /// identity for that of another ensemble.
    /// </summary>
    [Theory]
    [InlineData(Old, $"ensemble={Old}", "x")]
    [InlineData(Old, $"ensemble={Old}", "x", "")]
    [InlineData(Old, $"ensemble={Old}", $"ensemble={Other}")]
    [InlineData(Old, $"ensemble={Old}", $"ensemble={Other} zxid=500000001")]
    public void Leader_restores_the_ensemble_identity_in_the_zookeeper_znode_if_a_client_overwrote_it(
        string expected, params string[] values)
    {
        ScriptedEnsemble cluster = Start(values);
        AssertIdentity(cluster, expected, values.Length + 1);
        Assert.Equal(values.Length, Assert.Single(cluster.Leader.TraceEvents, static trace => trace.Kind == TraceKind.IdentityRecovered).Id);

        cluster.Crash(cluster.Leader);
        AssertIdentity(cluster, expected, values.Length + 1);
    }

    [Theory]
    [InlineData("x")]
    [InlineData("x", "y")]
    public void Client_data_in_the_zookeeper_znode_is_kept_if_it_never_held_an_ensemble_identity(params string[] values)
    {
        ScriptedEnsemble cluster = Start(values);

        GetDataResponse znode = cluster.Leader.Connect().GetData(Path).Read<GetDataResponse>();
        Assert.Equal((values[^1], values.Length), (Encoding.ASCII.GetString(znode.Data!), znode.Stat.Version));
        Assert.Contains(cluster.Leader.TraceEvents, static trace => trace.Kind == TraceKind.IdentityLost);
    }

    private static void AssertIdentity(ScriptedEnsemble cluster, string id, int version)
    {
        cluster.Settle();
        foreach (Replica replica in cluster.Members.Select(static member => member.Replica).OfType<Replica>())
        {
            Assert.Equal(Guid.Parse(id), EnsembleIdentity.Read(replica.State.Tree, replica.LastProcessed).Id);
            Assert.Equal(Guid.Parse(id), replica.Ensemble!.Guard.Identity.Id);
            Assert.Equal(version, replica.State.Tree.Find(Path)!.Value.Stat.Version);
        }
    }

    /// <summary>Starts an ensemble whose logs contain one setData on <c>/zookeeper</c> for each value.</summary>
    private static ScriptedEnsemble Start(params string[] values)
    {
        ScriptedEnsemble cluster = new(options: static options => options with { NewEnsembleId = Guid.Parse(New) }, starts: false);
        foreach (ScriptedMember member in cluster.Members)
        {
            for (int version = 1; version <= values.Length; version++)
            {
                TransactionHeader header = new(0, 0, new Zxid(version), 0);
                SetDataTransaction set = new(OpCode.SetData, Path, Encoding.ASCII.GetBytes(values[version - 1]), version);
                using FrameBuffer bytes = new();
                var writer = new JuteWriter(bytes);
                TransactionCodec.Write(new Transaction(header, set, null), ref writer);
                writer.Flush();
                member.Preload(header.Zxid, bytes.WrittenSpan.ToArray());
            }

            member.Start();
        }

        cluster.Settle();
        return cluster;
    }
}
