using System.Diagnostics;
using System.Net;
using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Watches;
using Coordination.Testing;

namespace Coordination.Server.Tests.Load;

/// <summary>
/// Measures how long one expensive request delays other requests. The replica runs without sockets, so a test can simulate more clients
/// than one process could connect.
/// </summary>
[Collection(nameof(Slow.Tests.Exclusive))]
public sealed class LoadTests
{
    /// <summary>A generous time limit for one request, because the machine may be busy. The test reports the measured times.</summary>
    private static readonly TimeSpan Generous = TimeSpan.FromSeconds(10);

    private readonly ReplicaDriver _driver = new();

    [Fact]
    public void A_change_notifies_all_watching_connections_in_one_event_loop_iteration()
    {
        int count = TestScale.Of(quick: 20_000, middle: 100_000, full: 1_000_000);
        TestClient writer = _driver.Connect(40_000);
        TestClient other = _driver.Connect(40_000);
        writer.CreateOrFail("/storm");
        other.CreateOrFail("/other");
        ClientLink[] links = [.. Enumerable.Range(0, count).Select(i => Watching("/storm", 1000 + i))];
        List<double> others = [];
        double longest = 0;
        for (int i = 0; i < 300; i++)
        {
            if (i % 100 == 50)
            {
                long started = Stopwatch.GetTimestamp();
                Assert.Equal(ErrorCode.Ok, writer.SetData("/storm", [1]).Error);
                longest = Math.Max(longest, Stopwatch.GetElapsedTime(started).TotalMilliseconds);
                Assert.All(links, static link => Assert.True(link.Output.Length > 0, "nothing was sent"));
                Array.ForEach(links, static link => link.Output.Clear());
            }

            long sent = Stopwatch.GetTimestamp();
            Assert.Equal(ErrorCode.Ok, other.SetData("/other", [1]).Error);
            others.Add(Stopwatch.GetElapsedTime(sent).TotalMilliseconds);
        }

        others.Sort();
        Report($"watch storm in process: {count} watchers, {longest:f0} ms for all; p99 of others' writes {others[^3]:f2} ms");
    }

    [Fact]
    public void Thousands_of_sessions_reconnect_in_one_event_loop_iteration_and_expire_within_ten_iterations()
    {
        const int Timeout = 20_000;
        int count = TestScale.Of(quick: 3_000, middle: 20_000, full: 200_000);
        TestClient bystander = _driver.Connect(40_000);
        bystander.CreateOrFail("/sessions");
        TestClient[] lost = [.. Enumerable.Range(0, count).Select(_ => _driver.Connect(Timeout))];
        for (int i = 0; i < count; i++)
            lost[i].CreateOrFail($"/sessions/{i}", CreateMode.Ephemeral);
        Array.ForEach(lost, static client => client.Disconnect());

        TestClient[] back = [.. lost.Select(_ => _driver.Accept())];
        byte[][] requests = Array.ConvertAll(
            lost, static client => Frame(new ConnectRequest(0, 0, Timeout, client.SessionId, client.Handshake.Password, false), default(EmptyRecord)));
        TimeSpan returning = Work(() => _driver.RunIteration(() =>
        {
            for (int i = 0; i < count; i++)
                _driver.Replica.Receive(back[i].Link, requests[i]);
        }));
        Assert.Equal(lost.Select(static client => client.SessionId), back.Select(static client => client.ReadConnectResponse().SessionId));
        Assert.Equal(count, bystander.Stat("/sessions").NumChildren);

        // Sessions expire in batches, because the closeSession transactions would not all fit in one loop iteration's log batch.
        int iterations = 1;
        TimeSpan expiring = Work(() =>
        {
            _driver.Advance(Timeout + 5_000);
            for (; _driver.Replica.Statistics.SessionsExpired < count && iterations < 10; iterations++)
                _driver.Advance(1);
        });
        Assert.All(back, static client => Assert.Equal(CloseReason.SessionExpired, client.Closed));
        Assert.Equal(0, bystander.Stat("/sessions").NumChildren);
        RecoveredState recovered = _driver.Recover();
        Assert.Equal((1, _driver.Replica.State.Tree.Digest), (recovered.Sessions.Ordered().Length, recovered.Tree.Digest));

        Report($"session storm in process: {count} came back in {returning.TotalMilliseconds:f0} ms of CPU, expired with an ephemeral each in {expiring.TotalMilliseconds:f0} ms and {iterations} iterations");
        Assert.True(returning < Generous && expiring < Generous, $"{returning}, {expiring}");
    }

    [Fact]
    public void Very_many_children_of_one_znode_can_be_created_listed_recovered_and_deleted()
    {
        int count = TestScale.Of(quick: 50_000, middle: 200_000, full: 1_000_000);
        TestClient client = _driver.Connect(40_000);
        client.CreateOrFail("/parent");
        TimeSpan filling = Time(() => InMultis(client, count, static i => new MultiOperation(OpCode.Create2, Child(i), [], Acl.Open)));

        // Other clients wait only while the response is built, not while it is sent.
        TimeSpan listing = Time(() => client.Send(OpCode.GetChildren, new GetChildrenRequest("/parent", false)));
        TimeSpan again = Time(() => client.Send(OpCode.GetChildren, new GetChildrenRequest("/parent", false)));
        Reply list = client.Next();
        client.Next();
        IReadOnlyList<string> names = list.Read<GetChildrenResponse>().Children!;
        Assert.Equal(count, names.Count);
        Assert.Equal(count, names.ToHashSet(StringComparer.Ordinal).Count);
        Assert.Equal(count, client.Stat("/parent").NumChildren);

        RecoveredState recovered = null!;
        TimeSpan recovering = Time(() => recovered = _driver.Recover());
        Assert.Equal((_driver.Replica.State.Tree.Count, _driver.Replica.State.Tree.Digest), (recovered.Tree.Count, recovered.Tree.Digest));
        TimeSpan one = Time(() => client.CreateOrFail("/parent/one-more"));
        Assert.Equal(ErrorCode.NotEmpty, client.Delete("/parent").Error);
        client.Delete("/parent/one-more");
        TimeSpan emptying = Time(() => InMultis(client, count, static i => new MultiOperation(OpCode.Delete, Child(i))));
        Assert.Equal(ErrorCode.Ok, client.Delete("/parent").Error);

        Report($"children: {count} created in {filling.TotalSeconds:f2} s, listed ({list.Body.Length >> 20} MiB) in {listing.TotalMilliseconds:f0} ms, then {again.TotalMilliseconds:f0} ms,"
            + $" replayed in {recovering.TotalSeconds:f2} s, one more in {one.TotalMicroseconds:f0} us, deleted in {emptying.TotalSeconds:f2} s");
        Assert.True(listing < Generous, $"{listing}");
        Assert.True(one < TimeSpan.FromSeconds(1), $"{one}");
    }

    [Theory]
    [InlineData(OpCode.Check)]
    [InlineData(OpCode.Create)]
    [InlineData(OpCode.Delete)]
    [InlineData(OpCode.SetData)]
    public void A_multi_of_the_maximum_request_size_is_applied_or_rolled_back_within_ten_seconds(OpCode type)
    {
        TestClient client = _driver.Connect(40_000);
        client.CreateOrFail("/a");

        // As many operations as fit in a frame of 1 MiB.
        int count = type switch { OpCode.Create => 17_000, OpCode.Delete => 24_000, OpCode.Check => 55_000, _ => 45_000 };
        var operations = Enumerable.Range(0, count).Select(i => type switch
        {
            OpCode.Create => new MultiOperation(OpCode.Create, $"/a{i}", null, Acl.Open),
            OpCode.Delete when i % 2 == 0 => new MultiOperation(OpCode.Create, "/b", null, Acl.Open),
            OpCode.Delete => new MultiOperation(OpCode.Delete, "/b"),
            _ => new MultiOperation(type, "/a", [], Version: -1),
        });
        MultiOperation[] good = [.. operations];
        MultiOperation[] bad = [.. good, new MultiOperation(OpCode.Check, "/none", Version: 3)];

        ulong digest = _driver.Replica.State.Tree.Digest;
        TimeSpan undone = Time(() => Assert.Equal(count + 1, client.MultiResults(bad).Count));
        Assert.Equal(digest, _driver.Replica.State.Tree.Digest);
        TimeSpan done = Time(() => Assert.Equal(count, client.MultiResults(good).Count));

        Report($"multi of {count} x {type}: done in {done.TotalMilliseconds:f0} ms, undone in {undone.TotalMilliseconds:f0} ms");
        Assert.True(done < Generous && undone < Generous, $"{done}, {undone}");
        Assert.Equal(0, _driver.Recover().DigestMismatches);
    }

    [Fact]
    public void Watch_limits_per_session_and_per_server_are_enforced_and_bound_memory()
    {
        int perSession = TestScale.Of(quick: 10_000, middle: 20_000, full: 100_000);
        int sessions = TestScale.Of(quick: 20, middle: 20, full: 100);
        var driver = new ReplicaDriver(_driver.Options with { Watches = new WatchLimits(perSession, perSession * sessions) });
        int refused = 0;
        long before = GC.GetTotalMemory(forceFullCollection: true);
        string[] paths = [.. Enumerable.Range(0, perSession).Select(static i => $"/watched/{i}")];
        TestClient greedy = driver.Connect(40_000);
        for (int i = 0; i < 10 * perSession; i++)
            refused += greedy.Exists(i < perSession ? paths[i] : $"/more/{i}", watch: true).Error == ErrorCode.BadArguments ? 1 : 0;
        Assert.Equal(9 * perSession, refused);

        TestClient[] load = [.. Enumerable.Range(1, sessions).Select(_ => driver.Connect(40_000))];
        int[] responses = Array.ConvertAll(load, client => (int)client.Error(OpCode.SetWatches2, new SetWatches2(long.MaxValue, [], paths, [], [], [])));
        Assert.Equal(sessions - 1, responses.Count(static error => error == 0));
        Assert.Equal((int)ErrorCode.BadArguments, responses[^1]);
        Assert.Equal(perSession * sessions, driver.Replica.Statistics.WatchCount);
        long live = GC.GetTotalMemory(forceFullCollection: true) - before;

        Report($"watches: {perSession} of a session, {refused} refused; {perSession * sessions} of the server, {(double)live / (perSession * sessions):f0} B live each");
        Assert.InRange(live, 0, (120L * perSession * sessions) + (16 << 20));
        GC.KeepAlive(load);
    }

    private static string Child(int i) => $"/parent/child-{i:D10}";

    private static TimeSpan Time(Action action)
    {
        long started = Stopwatch.GetTimestamp();
        action();
        return Stopwatch.GetElapsedTime(started);
    }

    /// <summary>Measures CPU time instead of elapsed time, because a busy machine often preempts a long action.</summary>
    private static TimeSpan Work(Action action)
    {
        TimeSpan before = Environment.CpuUsage.TotalTime;
        action();
        return Environment.CpuUsage.TotalTime - before;
    }

    private static void InMultis(TestClient client, int count, Func<int, MultiOperation> operation)
    {
        const int AtOnce = 1000;
        for (int first = 0; first < count; first += AtOnce)
        {
            MultiOperation[] operations = [.. Enumerable.Range(first, Math.Min(AtOnce, count - first)).Select(operation)];
            Assert.DoesNotContain(client.MultiResults(operations), static result => result.Error != ErrorCode.Ok);
        }
    }

    private static void Report(string line) => TestContext.Current.SendDiagnosticMessage("{0}", line);

    /// <summary>Creates a minimal connection with a session and a persistent watch.</summary>
    private ClientLink Watching(string path, long id)
    {
        var link = new ClientLink(id, new IPEndPoint(IPAddress.Loopback, 1));
        _driver.RunIteration(() => _driver.Replica.Accept(link));
        Receive(link, new ConnectRequest(0, 0, 40_000, 0, new byte[16], false));
        Receive(link, new RequestHeader(1, OpCode.AddWatch), new AddWatchRequest(path, AddWatchMode.Persistent));
        link.Output.Shrink(64);
        return link;
    }

    private void Receive<T>(ClientLink link, T record)
        where T : IJuteRecord<T> => Receive(link, record, default(EmptyRecord));

    private void Receive<T1, T2>(ClientLink link, T1 first, T2 second)
        where T1 : IJuteRecord<T1>
        where T2 : IJuteRecord<T2>
    {
        byte[] frame = Frame(first, second);
        _driver.RunIteration(() => _driver.Replica.Receive(link, frame));
    }

    private static byte[] Frame<T1, T2>(T1 first, T2 second)
        where T1 : IJuteRecord<T1>
        where T2 : IJuteRecord<T2>
    {
        using var buffer = new FrameBuffer();
        var writer = new JuteWriter(buffer);
        first.Write(ref writer);
        second.Write(ref writer);
        writer.Flush();
        return buffer.WrittenSpan.ToArray();
    }
}
