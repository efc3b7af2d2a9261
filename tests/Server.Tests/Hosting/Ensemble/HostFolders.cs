using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Consensus;
using Coordination.Server.Hosting;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Backup;
using Coordination.Server.Storage;
using Coordination.Server.Tests.Releases;
using Coordination.Server.Tests.Runtime.Backup;
using Coordination.Testing;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Server.Tests.Hosting.Ensemble;

/// <summary>Up to four members in this process, each with a folder that has its <c>zoo.cfg</c> and its directory <c>data</c>.</summary>
internal sealed class HostFolders : IAsyncDisposable
{
    private readonly TempDirectory _directory = new("hosts-");
    private readonly int[] _ports = LoopbackPort.Free(12);
    private readonly SortedDictionary<int, ServerHost> _running = [];
    private readonly Dictionary<int, FakeLoggerProvider> _logs = [];

    public int[] Running => [.. _running.Keys];

    /// <summary>Whether a server gets the lines of its <c>zoo.cfg</c> through the Docker image's variables, and so has no file.</summary>
    public bool UsesVariables { get; set; }

    public string PathOf(int id, string name) => _directory.Combine($"host-{id}/{name}").Replace('\\', '/');

    public string LineOf(int id) => $"127.0.0.1:{_ports[id + 3]}:{_ports[id + 7]};127.0.0.1:{_ports[id - 1]}";

    /// <summary>Returns the log of a member's latest start.</summary>
    public string LogOf(int id) => string.Join('\n', _logs[id].Lines());

    /// <summary>Writes a member's <c>zoo.cfg</c> and <c>myid</c>, as a deployment does.</summary>
    public void Deploy(int id, params int[] listed)
    {
        WriteId(id);
        File.WriteAllLines(
            PathOf(id, "zoo.cfg"),
            [
                $"dataDir={PathOf(id, "data")}", "tickTime=2000", "initLimit=100", "syncLimit=100", "coordination.heartbeatTimeout=0", "preAllocSize=4",
                "db.autocreate=no", "reconfigEnabled=true", "standaloneEnabled=false", $"maxSessionTimeout={(int)RecordedState.SessionTimeout.TotalMilliseconds}",
                $"DigestAuthenticationProvider.superDigest={RecordedState.SuperDigest}", .. listed.Select(member => $"server.{member}={LineOf(member)}"),
            ]);
    }

    public void CopyFrom(string source, int id)
    {
        foreach (string file in Directory.GetFiles(source, "*", SearchOption.AllDirectories))
        {
            string target = PathOf(id, Path.GetRelativePath(source, file));
            Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            File.Copy(file, target);
        }
    }

    public void Touch(int id, string name) => File.WriteAllText(PathOf(id, name), "");

    public void Edit(int id, string name, string old, string replacement) =>
        File.WriteAllText(PathOf(id, name), File.ReadAllText(PathOf(id, name)).Replace(old, replacement, StringComparison.Ordinal));

    /// <summary>Deletes <c>zoo.cfg</c> and the files that the server has written beside it.</summary>
    public void DeleteSettings(int id) => Array.ForEach(Directory.GetFiles(PathOf(id, "")), File.Delete);

    /// <summary>Leaves only <c>myid</c> in a member's data directory.</summary>
    public void LoseData(int id)
    {
        Directory.Delete(PathOf(id, "data"), recursive: true);
        WriteId(id);
    }

    public async Task StartAsync(params int[] ids)
    {
        foreach (int id in ids)
        {
            FakeLoggerProvider log = _logs[id] = new();
            using ILoggerFactory loggers = LoggerFactory.Create(logging => logging.AddProvider(log));
            CoordinationServerOptions options = ReadSettings(PathOf(id, "zoo.cfg")).Options;
            _running[id] = await ServerHost.StartAsync(options, new() { Loggers = loggers }, CurrentTest.Cancellation);
        }
    }

    public async Task KillAsync(params int[] ids)
    {
        await Task.WhenAll(ids.Where(_running.ContainsKey).Select(id => _running[id].KillAsync()));
        foreach (int id in ids)
            _running.Remove(id);
    }

    /// <summary>Starts one server, and adds two more that each list only the first and themselves.</summary>
    public async Task GrowAsync()
    {
        Deploy(1, 1);
        Touch(1, "data/initialize");
        await StartAsync(1);
        await AddAsync(2, 1, 2);
        await AddAsync(3, 1, 3);
    }

    public async Task AddAsync(int id, params int[] listed)
    {
        long[] voters = await VotersOfAsync(Running[0]);
        Deploy(id, listed);
        await StartAsync(id);
        await WaitForAsync(voters);
        await ReconfigureAsync([.. voters, id]);
    }

    public async Task RemoveAsync(int id)
    {
        await ReconfigureAsync([.. (await VotersOfAsync(Running[0])).Where(voter => voter != id)]);
        await KillAsync(id);
    }

    /// <summary>Creates a znode, and waits until every running member has applied it.</summary>
    public async Task CreateAsync(string path)
    {
        await using (CoordinationClient client = Connect())
            await client.CreateAsync(path);
        await WaitForZnodeAsync(path);
    }

    /// <summary>Stops all members, and gives each the data of the first as a restore does.</summary>
    public async Task RestoreAsync()
    {
        int[] ids = Running;
        foreach (int id in ids)
            await _running[id].DisposeAsync();
        _running.Clear();
        RecoveredState restored = LoadForRestore(ids[0]);
        foreach (int id in ids)
        {
            LoseData(id);
            Install(id, restored, isJoined: id != ids[0]);
        }

        await StartAsync(ids);
    }

    /// <summary>Restores a stopped member from its own data, as <c>restore --overwrite</c> does.</summary>
    public void RestoreInPlace(int id) => Install(id, LoadForRestore(id), isJoined: false);

    /// <summary>Whether a member could elect itself and commit writes without any other.</summary>
    public Task<bool> CanLeadAloneAsync(int id) =>
        AskAsync(id, peer => peer.IsTrusted && peer.Membership.IsQuorum(voter => voter == id));

    /// <summary>Waits until all running members have the same leader, and their files list exactly these voters.</summary>
    public Task WaitForAsync(params long[] voters) => Eventually.HoldsAsync(
        async () =>
        {
            PeerStatus[] all = await Task.WhenAll(Running.Select(id => AskAsync(id, static peer => peer.Status)));
            return Array.TrueForAll(all, status => status.IsEstablished && status.Leader == all[0].Leader && status.Epoch == all[0].Epoch)
                && Array.TrueForAll(Running, id => SavedVotersOf(id).SequenceEqual(voters));
        },
        () => $"The members do not agree on the voters {string.Join(", ", voters)}.\n{this}");

    public Task<bool> HasLeaderAsync(int id) => AskAsync(id, static peer => peer.Status.IsEstablished);

    public Task WaitForLeaderAsync() => Eventually.HoldsAsync(
        async () => !(await Task.WhenAll(Running.Select(HasLeaderAsync))).Contains(false),
        () => $"A member has no leader.\n{this}");

    public Task WaitForZnodeAsync(string path) => Eventually.HoldsAsync(
        async () => !(await Task.WhenAll(_running.Values.Select(host => host.CallAsync((replica, _) => replica.State.Tree.Find(path) is null)))).Contains(true),
        () => $"A member lacks {path}.\n{this}");

    public override string ToString() => string.Concat(_logs.Keys.Select(id => $"--- host {id}\n{LogOf(id)}\n"));

    public async ValueTask DisposeAsync()
    {
        await KillAsync(Running);
        _directory.Dispose();
    }

    private static long[] VotersIn(QuorumConfiguration list) => Quorum.Of(list).Voters.ToArray();

    private ServerConfiguration ReadSettings(string file)
    {
        if (!UsesVariables)
            return ServerConfiguration.Read(file, [], new Dictionary<string, string>());

        ILookup<bool, string> isMember = File.ReadLines(file).Where(static line => line.Length > 0)
            .ToLookup(static line => line.StartsWith("server.", StringComparison.Ordinal));
        Dictionary<string, string> variables = new() { ["ZOO_SERVERS"] = string.Join(' ', isMember[true]) };
        return ServerConfiguration.Read(null, isMember[false].Select(static line => $"-D{line}"), variables);
    }

    private void WriteId(int id)
    {
        Directory.CreateDirectory(PathOf(id, "data"));
        File.WriteAllText(PathOf(id, "data/myid"), $"{id}\n");
    }

    private RecoveredState LoadForRestore(int id)
    {
        RecoveredState past = RetainedHistory.Load(PhysicalDisk.Instance, StorageOf(id), default, CurrentTest.Cancellation).State;
        return RestoredState.Create(past.Tree, epoch: 1000, holdMilliseconds: 0, wallMilliseconds: 0);
    }

    private void Install(int id, RecoveredState restored, bool isJoined)
    {
        using RestoreTarget target = new(PhysicalDisk.Instance, StorageOf(id));
        target.Prepare(restored);
        target.Commit(restored, isJoined);
    }

    private StorageOptions StorageOf(int id) => new() { DataDirectory = Path.GetFullPath(PathOf(id, "data")) };

    private Task<T> AskAsync<T>(int id, Func<ZabPeer, T> ask) => _running[id].CallAsync((replica, _) => ask(replica.Ensemble!));

    private Task<long[]> VotersOfAsync(int id) => AskAsync(id, static peer => VotersIn(peer.Membership.Committed));

    /// <summary>Returns the voters in the dynamic file that <c>zoo.cfg</c> names, or none while the server has not rewritten that file.</summary>
    private long[] SavedVotersOf(int id)
    {
        // The server may replace the file meanwhile, which Windows allows only with FileShare.Delete.
        using StreamReader settings = new(new FileStream(PathOf(id, "zoo.cfg"), FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete));
        return settings.ReadToEnd().Split($"{DynamicConfigurationFiles.Key}=") is [_, var file]
            ? VotersIn(QuorumConfiguration.Parse(File.ReadAllText(file.Trim())))
            : [];
    }

    private CoordinationClient Connect() => RecordedState.Connect($"{_running.Values.First().Endpoint}");

    private async Task ReconfigureAsync(long[] voters)
    {
        QuorumConfiguration members = new(voters.Select(id => QuorumMember.Parse(id, LineOf((int)id))), version: 0);
        await using (CoordinationClient client = Connect())
        {
            try
            {
                await client.ReconfigureAsync(new() { Members = members });
            }
            catch (CoordinationException e) when (e.Code == ErrorCode.ConnectionLoss)
            {
                // A change can close the connection after its commit. The wait below shows whether it was committed.
            }
        }

        await WaitForAsync(voters);
    }
}
