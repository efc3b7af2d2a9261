using Coordination.Protocol;

namespace Coordination.Server.Tests.Replication;

public sealed class ExpiryBatchTests
{
    private const int Sessions = 8;
    private const int Timeout = 4_000;

    private readonly ReplicaDriver _driver = new();

    /// <summary>All sessions expire at the same tick, as after a restart. Each owns as many bytes of ephemeral paths as allowed.</summary>
    [Fact]
    public void Sessions_that_expire_together_are_closed_in_batches_that_limit_the_bytes_logged_at_once()
    {
        string name = new('n', 300_000);
        for (int i = 0; i < Sessions; i++)
        {
            TestClient client = _driver.Connect(Timeout);
            for (int znode = 0; znode < 3; znode++)
                client.CreateOrFail($"/{i}-{znode}{name}", CreateMode.Ephemeral);
        }

        _driver.AutoPersist = false;
        int batches = 0;
        for (_driver.Now += 2 * Timeout; _driver.Replica.Statistics.SessionCount > 0; batches++)
        {
            Assert.InRange(batches, 0, Sessions);
            Assert.True(_driver.Replica.NextTickAt <= _driver.Now, "The remaining sessions must still be due.");
            int before = _driver.Log.Count;
            _driver.RunIteration(_driver.Replica.Tick);
            Assert.InRange(_driver.Log.Skip(before).Sum(static entry => entry.Length), 1, 5 << 20);

            // The next batch waits until the previous one is durable.
            int after = _driver.Log.Count;
            Assert.True(_driver.Replica.NextTickAt > _driver.Now);
            _driver.Advance(1_000);
            Assert.Equal(after, _driver.Log.Count);
            _driver.Persist();
        }

        Assert.Equal(2, batches);
        Assert.Equal(Sessions, _driver.Replica.Statistics.SessionsExpired);
    }
}
