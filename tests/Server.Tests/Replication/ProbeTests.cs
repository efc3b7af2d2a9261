using Coordination.Protocol;

namespace Coordination.Server.Tests.Replication;

/// <summary>
/// A quorum probe is a multi with only checks. A lock holder sends one to confirm its session, so it must work on a full disk.
/// </summary>
public sealed class ProbeTests
{
    private static readonly MultiOperation NeverMatches = new(OpCode.Check, "/", Version: -2);

    private readonly ReplicaDriver _driver = new();

    [Fact]
    public void Server_with_a_full_disk_limits_each_session_to_six_check_only_multis_per_session_timeout()
    {
        TestClient client = _driver.Connect(timeout: 12_000);
        TestClient other = _driver.Connect(timeout: 12_000);
        Assert.Equal(ErrorCode.BadVersion, ProbeResult(client));
        _driver.Replica.SetDiskReserve(true);
        Assert.Equal(ErrorCode.BadVersion, ProbeResult(client));

        int logged = _driver.Log.Count;
        _driver.Now += 1999;
        Assert.Equal(ErrorCode.NotReadOnly, client.Multi(NeverMatches).Error);
        Assert.Equal(logged, _driver.Log.Count);
        Assert.Equal(ErrorCode.BadVersion, ProbeResult(other));
        _driver.Now++;
        Assert.Equal(ErrorCode.BadVersion, ProbeResult(client));
    }

    [Theory]
    [InlineData(4_000)]
    [InlineData(40_000)]
    public void Server_with_a_full_disk_always_accepts_five_check_only_multis_per_session_timeout(int timeout)
    {
        TestClient client = _driver.Connect(timeout: timeout);
        _driver.Replica.SetDiskReserve(true);
        for (int i = 0; i < 10; i++)
        {
            Assert.Equal(ErrorCode.BadVersion, ProbeResult(client));
            _driver.Now += timeout / 5;
        }
    }

    [Fact]
    public void Resuming_a_session_with_a_longer_timeout_does_not_lower_its_allowed_rate_of_check_only_multis()
    {
        TestClient client = _driver.Connect(timeout: 4_000);
        TestClient again = _driver.Accept();
        again.SendConnect(new ConnectRequest(0, 0, 40_000, client.SessionId, client.Handshake.Password, false));
        Assert.Equal(40_000, again.ReadConnectResponse().TimeoutMilliseconds);
        _driver.Replica.SetDiskReserve(true);

        Assert.Equal(ErrorCode.BadVersion, ProbeResult(again));
        _driver.Now += 4_000 / 5;
        Assert.Equal(ErrorCode.BadVersion, ProbeResult(again));
    }

    [Fact]
    public void Server_with_a_full_disk_refuses_a_multi_that_writes_or_has_too_many_checks()
    {
        TestClient client = _driver.Connect();
        _driver.Replica.SetDiskReserve(true);
        int logged = _driver.Log.Count;
        Assert.Equal(ErrorCode.NotReadOnly, client.Multi(NeverMatches, new MultiOperation(OpCode.SetData, "/", [1])).Error);
        Assert.Equal(ErrorCode.NotReadOnly, client.Multi(NeverMatches, NeverMatches, NeverMatches, NeverMatches).Error);
        Assert.Equal(logged, _driver.Log.Count);

        // The refused requests do not count toward the rate limit.
        Assert.Equal(ErrorCode.BadVersion, ProbeResult(client));
    }

    private static ErrorCode ProbeResult(TestClient client) => Assert.Single(client.MultiResults(NeverMatches)).Error;
}
