using Coordination.Protocol;
using Coordination.Server.Operations;

namespace Coordination.Server.Tests.Watches;

public sealed class SiblingEventTests
{
    private const string OptInPath = "/zookeeper/coordination/sibling-events";
    private const string Holder = "/lock/holder";

    private readonly TestClient _holder;
    private readonly TestClient _waiter;

    public SiblingEventTests()
    {
        ReplicaDriver driver = new();
        (_holder, _waiter) = (driver.Connect(), driver.Connect());
        _holder.CreateOrFail("/lock");
        _holder.CreateOrFail(Holder, CreateMode.Ephemeral);
        _waiter.CreateOrFail("/lock/waiter", CreateMode.Ephemeral);
        _waiter.GetData(Holder, watch: true);
    }

    [Fact]
    public void Lock_waiter_that_opted_in_receives_the_sibling_list_with_the_NodeDeleted_event()
    {
        Assert.Equal(ErrorCode.NoNode, _waiter.Exists(OptInPath).Error);

        _holder.Delete(Holder);

        GetChildren2Response siblings = NextSiblings()!.Value;
        Assert.Equal(["waiter"], siblings.Children);
        Assert.Equal(_waiter.Stat("/lock"), siblings.Stat);
    }

    [Fact]
    public void Client_that_did_not_opt_in_receives_NodeDeleted_without_the_sibling_list()
    {
        _holder.Exists(OptInPath);

        _holder.Delete(Holder);

        Assert.Null(NextSiblings());
    }

    [Theory]
    [InlineData("transaction")]
    [InlineData("end of the session")]
    [InlineData("waiter's znode is gone")]
    [InlineData("parent is not readable")]
    [InlineData("long name")]
    public void NodeDeleted_event_omits_the_sibling_list_if_it_could_be_stale_oversized_or_unauthorized(string reason)
    {
        _waiter.Exists(OptInPath);

        Reply reply = reason switch
        {
            "transaction" => _holder.Multi(new MultiOperation(OpCode.Delete, Holder, Version: -1)),
            "end of the session" => _holder.Call(OpCode.CloseSession, default(EmptyRecord)),
            "waiter's znode is gone" => _holder.Delete("/lock/waiter"),
            "long name" => _holder.Create("/lock/" + new string('x', 10_000)),
            _ => _holder.Call(OpCode.SetAcl, new SetAclRequest("/lock", [new(Permissions.Delete, "world", "anyone")], -1)),
        };
        Assert.Equal(ErrorCode.Ok, reply.Error);
        if (_waiter.Waiting == 0)
            _holder.Delete(Holder);

        Assert.Null(NextSiblings());
    }

    [Theory]
    [InlineData(SiblingListing.MaxChildren, true)]
    [InlineData(SiblingListing.MaxChildren + 1, false)]
    public void NodeDeleted_event_lists_the_siblings_only_if_the_parent_has_few_children(int remaining, bool isListed)
    {
        _waiter.Exists(OptInPath);
        for (int i = 1; i < remaining; i++)
            _holder.CreateOrFail($"/lock/{i}");

        _holder.Delete(Holder);

        Assert.Equal(isListed ? remaining : null, NextSiblings()?.Children!.Count);
    }

    private GetChildren2Response? NextSiblings()
    {
        var reader = new JuteReader(_waiter.NextFrame());
        Assert.Equal(WellKnownXid.Notification, ReplyHeader.Read(ref reader).Xid);
        Assert.Equal(new(WatchEventType.NodeDeleted, EventState.SyncConnected, Holder), WatcherEvent.Read(ref reader));
        return reader.Remaining == 0 ? null : GetChildren2Response.Read(ref reader);
    }
}
