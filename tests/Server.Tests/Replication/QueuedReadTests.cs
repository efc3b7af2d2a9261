using Coordination.Protocol;
using Coordination.Server.Replication;

namespace Coordination.Server.Tests.Replication;

/// <summary>Each loop iteration answers only a limited number of the reads that were queued after a write.</summary>
public sealed class QueuedReadTests : IResponseBudget
{
    private readonly ReplicaDriver _driver = new();
    private readonly TestClient _client;
    private readonly TestClient _other;
    private int _share = int.MaxValue;

    public QueuedReadTests()
    {
        _client = _driver.Connect();
        _other = _driver.Connect();
        _client.CreateOrFail("/a");
        _driver.AutoPersist = false;
        _driver.Replica.ResponseBudget = this;
    }

    bool IResponseBudget.TryTake(ClientLink link, int length) => _share-- > 0;

    [Fact]
    public void Reads_queued_between_two_writes_are_answered_in_order_and_do_not_see_the_later_write()
    {
        List<int> sent = [_client.Send(OpCode.SetData, new SetDataRequest("/a", [1], -1))];
        for (int i = 0; i < 5; i++)
            sent.Add(_client.Send(OpCode.GetData, new GetDataRequest("/a", false)));
        sent.Add(_client.Send(OpCode.SetData, new SetDataRequest("/a", [2], -1)));
        sent.Add(_client.Send(OpCode.GetData, new GetDataRequest("/a", false)));

        _share = 2;
        _driver.Persist();
        Assert.True(_driver.Replica.HasWaitingResponses);
        Assert.Equal(3, _client.Waiting);
        Assert.Equal(5, _client.Link.Outstanding);
        Assert.Equal(2, RunIterations(2));
        Assert.False(_driver.Replica.HasWaitingResponses);
        Assert.Equal(0, _driver.Replica.Statistics.Outstanding);

        List<(int Xid, byte? Data)> replies = [];
        while (_client.Waiting > 0)
        {
            Reply reply = _client.Next();
            bool isRead = reply.Body.Length > 0 && reply.Header.Xid != sent[0] && reply.Header.Xid != sent[6];
            replies.Add((reply.Header.Xid, isRead ? reply.Read<GetDataResponse>().Data![0] : null));
        }

        Assert.Equal(sent, replies.Select(static reply => reply.Xid));
        Assert.Equal([null, 1, 1, 1, 1, 1, null, 2], replies.Select(static reply => reply.Data));
    }

    [Fact]
    public void New_request_is_answered_only_after_the_queued_reads_of_the_same_connection()
    {
        _client.Send(OpCode.SetData, new SetDataRequest("/a", [1], -1));
        int first = _client.Send(OpCode.Exists, new ExistsRequest("/a", false));
        _share = 0;
        _driver.Persist();
        _client.Next();
        int second = _client.Send(OpCode.Exists, new ExistsRequest("/a", false));
        Assert.Equal(0, _client.Waiting);
        Assert.Equal(2, RunIterations(1));
        Assert.Equal([first, second], [_client.Next().Header.Xid, _client.Next().Header.Xid]);
    }

    [Fact]
    public void Unanswered_reads_of_a_closed_connection_do_not_block_other_clients()
    {
        _client.Send(OpCode.SetData, new SetDataRequest("/a", [1], -1));
        _client.Send(OpCode.Exists, new ExistsRequest("/a", false));
        _client.Send(OpCode.SetData, new SetDataRequest("/a", [2], -1));
        int behind = _other.Send(OpCode.SetData, new SetDataRequest("/a", [3], -1));
        _share = 0;
        _driver.Persist();
        Assert.Equal(0, _other.Waiting);
        _client.Disconnect();
        Assert.Equal(1, RunIterations(0));
        Assert.Equal(behind, _other.Next().Header.Xid);
        Assert.Equal(0, _driver.Replica.Statistics.WaitingBytes);
    }

    [Fact]
    public void Computing_the_quota_usage_of_a_large_subtree_defers_later_writes_to_the_next_event_loop_iteration()
    {
        _driver.AutoPersist = true;
        for (int i = 0; i < 11; i++)
            _client.Multi([.. Enumerable.Range(0, 1000).Select(n => new MultiOperation(OpCode.Create, $"/a/{i}-{n}", [], Acl.Open))]);
        while (_client.Waiting > 0)
            _client.Next();
        _client.CreateOrFail("/zookeeper/quota/a");
        _driver.AutoPersist = false;
        const string usage = "/zookeeper/quota/a/zookeeper_stats";
        for (int i = 0; i < 3; i++)
        {
            _client.Send(OpCode.Create, new CreateRequest(usage, [], Acl.Open, CreateMode.Persistent));
            _client.Send(OpCode.Delete, new DeleteRequest(usage, -1));
        }

        _driver.Persist();
        Assert.Equal(1, _client.Waiting);
        Assert.Equal(3, RunIterations(int.MaxValue));
        Assert.Equal(6, _client.Waiting);
    }

    /// <summary>
    /// Runs event loop iterations with the given response budget until all queued reads are answered. Returns the number of iterations.
    /// </summary>
    private int RunIterations(int share)
    {
        int iterations = 0;
        for (; _driver.Replica.HasWaitingResponses; iterations++)
        {
            Assert.InRange(iterations, 0, 100);
            _share = share;
            _driver.RunIteration(_driver.Replica.ProcessWaiting);
        }

        return iterations;
    }
}
