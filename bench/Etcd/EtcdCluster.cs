using System.Text;
using Coordination.Bench.Load;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Etcd;

/// <summary>A cluster of Debian's etcd on loopback, with the default settings except for the log level.</summary>
internal sealed class EtcdCluster : IDisposable
{
    private static readonly GrpcRequest Status = new("/etcdserverpb.Maintenance/Status", []);

    /// <summary>Starts the members without waiting for them.</summary>
    public EtcdCluster(int size)
    {
        int[] ports = ServerProcess.FreePorts(2 * size);
        string Peer(int i) => $"http://127.0.0.1:{ports[size + i]}";
        string members = string.Join(',', Enumerable.Range(0, size).Select(i => $"m{i}={Peer(i)}"));
        Servers = [.. Enumerable.Range(0, size).Select(i => ServerProcess.Launch(
            "etcd", Directory.CreateTempSubdirectory("coordination-bench-etcd-").FullName, ports[i], port => new(
                "etcd",
                [
                    $"--name=m{i}", "--data-dir=data", "--logger=zap", "--log-level=error", $"--initial-cluster={members}",
                    $"--listen-client-urls=http://127.0.0.1:{port}", $"--advertise-client-urls=http://127.0.0.1:{port}",
                    $"--listen-peer-urls={Peer(i)}", $"--initial-advertise-peer-urls={Peer(i)}",
                ])))];
    }

    public IReadOnlyList<ServerProcess> Servers { get; }

    public LoadTarget Target => new([.. Servers.Select(static server => server.EndPoint)], [.. Servers.Select(static server => server.Id)]);

    public string Version => Encoding.UTF8.GetString(Protobuf.Read(GrpcClients.Call(Leader().EndPoint, Status), 2).Bytes);

    /// <summary>Waits until all members report the same leader, and returns that leader.</summary>
    public ServerProcess Leader()
    {
        ServerProcess? leader = null;
        return SpinWait.SpinUntil(() => (leader = FindLeader()) is not null, TimeSpan.FromMinutes(1))
            ? leader!
            : throw new TimeoutException($"etcd elected no leader: {string.Join('\n', Servers[0].Output())}");
    }

    public void Dispose()
    {
        // Kill the members, because a graceful stop would wait for a leadership transfer.
        foreach (ServerProcess server in Servers)
        {
            server.Kill();
            server.Dispose();
        }
    }

    private ServerProcess? FindLeader()
    {
        try
        {
            byte[][] statuses = [.. Servers.Select(static server => GrpcClients.Call(server.EndPoint, Status))];
            long[] leaders = [.. statuses.Select(static status => Protobuf.Read(status, 4).Value).Distinct()];
            int index = Array.FindIndex(statuses, status => Protobuf.Read(Protobuf.Read(status, 1).Bytes, 2).Value == leaders[0]);
            return leaders.Length == 1 && index >= 0 ? Servers[index] : null;
        }
        catch (IOException)
        {
            // A member is still starting.
            return null;
        }
    }
}
