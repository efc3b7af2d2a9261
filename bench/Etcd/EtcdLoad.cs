using System.Diagnostics;
using Coordination.Bench.Ensembles;
using Coordination.Bench.Load;
using Coordination.Bench.Native;
using Coordination.Bench.Targets;
using static Coordination.Bench.Etcd.Protobuf;

namespace Coordination.Bench.Etcd;

/// <summary>The etcd equivalents of the ensemble workloads. The field numbers come from etcd's rpc.proto and v3lock.proto.</summary>
internal sealed class EtcdLoad(EtcdCluster cluster)
{
    private const int ValueSize = 100;

    /// <summary>Runs <see cref="Workload.Set"/>, <see cref="Workload.Get"/> or <see cref="Workload.SyncedGet"/>.</summary>
    public Sample Drive(Cell cell, TimeSpan duration)
    {
        LoadTarget target = cluster.Target;
        using var clients = new GrpcClients(Enumerable.Range(0, cell.Sessions == 1 ? target.Servers : cell.Sessions).Select(target.Of));
        for (int i = 0; i < clients.All.Count; i++)
            GrpcClients.Call(target.Of(i), Put(RequestFrames.KeyOf(i)));

        // A single-session workload runs against each member for an equal share of the time, as in LoadDriver.
        int[][] groups = [.. Enumerable.Range(0, clients.All.Count).Chunk(cell.Sessions)];
        var latency = new LatencyHistogram();
        var meter = new SampleMeter(target);
        foreach ((int index, int[] group) in groups.Index())
        {
            int active = group.Length * cell.Pipeline;
            void Send(GrpcConnection connection, GrpcRequest request)
            {
                long sentAt = Stopwatch.GetTimestamp();
                connection.Call(request, _ =>
                {
                    latency.Record((long)Stopwatch.GetElapsedTime(sentAt).TotalNanoseconds);
                    if (meter.Elapsed < duration * (index + 1) / groups.Length)
                        Send(connection, request);
                    else
                        active--;
                });
            }

            foreach (int i in group)
            {
                for (int call = 0; call < cell.Pipeline; call++)
                    Send(clients.All[i], Request(cell.Workload, RequestFrames.KeyOf(i)));
                clients.All[i].Flush();
            }

            clients.ReceiveUntil(() => active == 0);
        }

        return meter.Finish(latency);
    }

    /// <summary>Like <see cref="WatchFanOut"/>, measures the time from a put until every watcher on the leader has the event.</summary>
    public Sample FanOut(int watchers, int rounds)
    {
        using var clients = new GrpcClients(Enumerable.Repeat(cluster.Leader().EndPoint, watchers));
        var watch = new GrpcRequest("/etcdserverpb.Watch/Watch", Field(1, Field(1, "/watched"))) { IsStreaming = true };
        int missing = watchers;
        foreach (GrpcConnection watcher in clients.All)
        {
            watcher.Call(watch, _ => missing--);
            watcher.Flush();
        }

        clients.ReceiveUntil(() => missing == 0);
        var untilLast = new LatencyHistogram();
        var meter = new SampleMeter(cluster.Target);
        for (int round = 0; round < rounds; round++)
        {
            foreach (GrpcConnection watcher in clients.All)
                TcpDescriptor.Acknowledge(watcher.Descriptor);
            missing = watchers + 1;
            long startedAt = Stopwatch.GetTimestamp();
            clients.All[0].Call(Put("/watched"), _ => missing--);
            clients.All[0].Flush();
            clients.ReceiveUntil(() => missing == 0, WatchFanOut.Gather);
            untilLast.Record((long)Stopwatch.GetElapsedTime(startedAt).TotalNanoseconds);
        }

        return meter.Finish(untilLast);
    }

    /// <summary>Acquires and releases one lock through etcd's lock service. Each contender has its own connection and lease.</summary>
    public Sample Lock(LoadTarget target, int contenders, TimeSpan duration)
    {
        using var clients = new GrpcClients(Enumerable.Range(0, contenders).Select(target.Of));
        var grant = new GrpcRequest("/etcdserverpb.Lease/LeaseGrant", Field(1, 3600));
        long[] leases = [.. clients.All.Select((_, i) => Read(GrpcClients.Call(target.Of(i), grant), 2).Value)];
        var latency = new LatencyHistogram();
        var meter = new SampleMeter(cluster.Target);
        int active = contenders;
        void Acquire(GrpcConnection connection, GrpcRequest request)
        {
            long startedAt = Stopwatch.GetTimestamp();
            connection.Call(request, acquired =>
            {
                latency.Record((long)Stopwatch.GetElapsedTime(startedAt).TotalNanoseconds);
                connection.Call(new("/v3lockpb.Lock/Unlock", Field(1, Read(acquired, 2).Bytes)), _ =>
                {
                    if (meter.Elapsed < duration)
                        Acquire(connection, request);
                    else
                        active--;
                });
            });
        }

        foreach ((GrpcConnection connection, long lease) in clients.All.Zip(leases))
        {
            Acquire(connection, new("/v3lockpb.Lock/Lock", [.. Field(1, "/lock"), .. Field(2, lease)]));
            connection.Flush();
        }

        clients.ReceiveUntil(() => active == 0);
        return meter.Finish(latency);
    }

    /// <summary>
    /// The equivalent of <see cref="LeaderLoss"/>. A put that etcd forwards to a lost leader fails only after a long timeout, so the clients
    /// send a new put every few milliseconds instead of waiting for the earlier ones.
    /// </summary>
    public TimeSpan LoseLeader(LossKind kind)
    {
        ServerProcess leader = cluster.Leader();
        using var clients = new GrpcClients(cluster.Servers.Where(server => server != leader).Select(static server => server.EndPoint));
        long lostAt = Stopwatch.GetTimestamp();
        (kind == LossKind.Killed ? leader.Kill : (Action)leader.Pause)();
        TimeSpan? untilWrite = null;
        for (int sent = 0; untilWrite is null; clients.Poll(5))
        {
            TimeSpan elapsed = Stopwatch.GetElapsedTime(lostAt);
            if (elapsed > TimeSpan.FromMinutes(1))
                throw new TimeoutException("etcd accepted no write for 60 s.");
            for (; sent < (int)(elapsed.TotalMilliseconds / 5); sent++)
            {
                GrpcConnection connection = clients.All[sent % clients.All.Count];
                connection.Call(Put("/failover"), _ => untilWrite ??= Stopwatch.GetElapsedTime(lostAt));
                connection.Flush();
            }
        }

        (kind == LossKind.Killed ? leader.Relaunch : (Action)leader.Resume)();
        _ = cluster.Leader();
        return untilWrite.Value;
    }

    private static GrpcRequest Put(string key) => new("/etcdserverpb.KV/Put", [.. Field(1, key), .. Field(2, new byte[ValueSize])]);

    // A range request is linearizable unless its field 7, "serializable", is set.
    private static GrpcRequest Request(Workload workload, string key) => workload == Workload.Set
        ? Put(key)
        : new("/etcdserverpb.KV/Range", [.. Field(1, key), .. Field(7, workload == Workload.Get ? 1 : 0)]);
}
