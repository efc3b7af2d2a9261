using System.Collections;
using Coordination.Server.Configuration;
using Coordination.Testing;

namespace Coordination.Server.Tests.Configuration;

public sealed class EnsembleKeysTests
{
    private const string Works =
        "initLimit=5 syncLimit=3 connectToLearnerMasterLimit=4 electionAlg=3 cnxTimeout=900 quorumCnxnTimeoutMs=-1 electionPortBindRetry=0 tcpKeepAlive=true "
        + "fastleader.minNotificationInterval=100 fastleader.maxNotificationInterval=1000 leader.maxTimeToWaitForEpoch=-1 standaloneEnabled=false "
        + "reconfigEnabled=true peerType=participant leaderServes=no quorumListenOnAllIPs=true localSessionsEnabled=true "
        + "localSessionsUpgradingEnabled=true readonlymode.enabled=true snapshotSizeFactor=0.5 forceSnapshotSync=true globalOutstandingLimit=500 "
        + "digest.enabled=false observerMasterPort=2191 connection_throttle_local_session_weight=2 superUser=u";

    private const string Harmless =
        "observer.reconnectDelayMs=10 observer.election.DelayMs=300 leaderConnectDelayDuringRetryMs=50 leader.maxConcurrentSnapSyncs=3 "
        + "leader.maxConcurrentDiffSyncs=3 maxConcurrentSnapSyncs=3 maxConcurrentDiffSyncs=3 commitLogCount=1000 observerMaster.sizeLimit=1 "
        + "multiAddress.reachabilityCheckTimeoutMs=100 quorum.cnxn.threads.size=3 maxBatchSize=10 flushDelay=3 maxWriteQueuePollTime=3 "
        + "enableEagerACLCheck=true syncEnabled=false observer.syncEnabled=no leader.nodelay=false follower.nodelay=false closeSessionTxn.enabled=false "
        + "multiAddress.enabled=true oraclePath=/o testingonly.initialZxid=3";

    private const string MatchesBehavior =
        "syncEnabled=true observer.syncEnabled=true leader.nodelay=true follower.nodelay=true learner.asyncSending=true learner.closeSocketAsync=true "
        + "leader.closeSocketAsync=true multiAddress.enabled=false closeSessionTxn.enabled=true "
        + "learner.asyncSending=false learner.closeSocketAsync=false leader.closeSocketAsync=false enableEagerACLCheck=false "
        + "jdk.tls.rejectClientInitiatedRenegotiation=false";

    private const string Refused = "electionAlg=1 cnxTimeout=soon standaloneEnabled=perhaps zookeeper.server.4=d:1:2 authProvider.2=x.Y";

    public static TheoryData<string, string> Cases => new(
        Each(nameof(Works), Works).Concat(Each(nameof(Harmless), Harmless)).Concat(Each(nameof(MatchesBehavior), MatchesBehavior)).Concat(Each(nameof(Refused), Refused)));

    [Theory]
    [MemberData(nameof(Cases))]
    public void Each_Apache_ensemble_setting_is_either_applied_or_ignored_with_a_warning_or_refused(string verdict, string line)
    {
        string key = line.Split('=')[0];
        if (verdict == nameof(Refused))
        {
            Assert.Contains(key, Assert.Throws<ServerConfigurationException>(() => Read(line)).Message, StringComparison.Ordinal);
            return;
        }

        IReadOnlyList<string> warnings = Read(line).Warnings;
        if (verdict == nameof(Harmless))
            Assert.Contains(key, Assert.Single(warnings), StringComparison.Ordinal);
        else
            Assert.Empty(warnings);
        Assert.Equal(verdict == nameof(Works), ServerSettings.Find(key) is not null);
    }

    [Fact]
    public void Ensemble_settings_are_applied_to_the_options()
    {
        CoordinationServerOptions options = Read(
            "localSessionsEnabled=true\nlocalSessionsUpgradingEnabled=true\nreadonlymode.enabled=true\nleaderServes=no\nsnapshotSizeFactor=0.5\nforceSnapshotSync=true").Options;
        EnsembleOptions ensemble = options.Ensemble;
        Assert.Equal((true, true, true, false, true), (
            ensemble.LocalSessions, ensemble.UpgradeLocalSessions, ensemble.ReadOnlyMode, ensemble.LeaderServes, ensemble.ForceSnapshots));
        Assert.Equal(0.5, ensemble.SnapshotSizeFactor);
    }

    private static IEnumerable<(string, string)> Each(string verdict, string lines) => lines.Split(' ').Select(line => (verdict, line));

    private static ServerConfiguration Read(string lines)
    {
        using TempDirectory directory = new("keys-");
        File.WriteAllText(directory.Combine("myid"), "2\n");
        string file = directory.Combine("zoo.cfg");
        string data = ConfigurationFixture.Escape(directory.Path);
        File.WriteAllText(file, $"dataDir={data}\ninitLimit=10\nsyncLimit=5\nserver.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\n{lines}\n");
        return ServerConfiguration.Read(file, [], new Hashtable());
    }
}
