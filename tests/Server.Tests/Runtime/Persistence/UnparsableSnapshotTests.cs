using System.CommandLine;
using Coordination.Protocol;
using Coordination.Server.Commands;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Peers;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Storage;
using Coordination.Server.Tests.Hosting;
using Coordination.Server.Tests.Storage;
using Coordination.Server.Tests.Storage.Disk;
using Coordination.Testing;

namespace Coordination.Server.Tests.Runtime.Persistence;

/// <summary>A snapshot whose checksums are valid but whose content is not a tree counts as damaged.</summary>
public sealed class UnparsableSnapshotTests : IDisposable
{
    private const string Quota = "\0\0\0\u0010/zookeeper/quota";
    private const string Orphan = "\0\0\0\u0010/zookeepex/quota";
    private const string NegativeLength = "\u00ff\0\0\u0010/zookeeper/quota";

    private readonly TempDirectory _directory = new();

    private StorageOptions Options => new() { DataDirectory = _directory.Path, PreAllocSizeKiB = 64, SnapRetainCount = 3 };

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Standalone_server_starts_from_an_older_snapshot_if_the_newest_one_is_unparsable(bool isOrphan)
    {
        WriteHistory();
        Corrupt(20, isOrphan ? Orphan : NegativeLength);
        Corrupt(10, Orphan);

        await using TestServer server = await TestServer.StartAsync(TestServer.Options(_directory.Path));
        using RawClient client = await server.ConnectAsync();
        Assert.Equal(32, (await client.CreateAsync("/next", [])).Header.Zxid);
        Assert.Equal(30, await server.Host.QueryAsync(static context => context.Metrics.Recovery.Transactions));
    }

    [Fact]
    public void Member_with_an_unparsable_snapshot_starts_from_an_older_one_and_keeps_later_entries_in_memory()
    {
        WriteHistory();
        Corrupt(20, Orphan);

        using var store = MemberStore.Open(PhysicalDisk.Instance, Options);
        RecoveredMember member = store.Recover(1 << 20);
        Assert.Equal((new Zxid(30), 30), (member.State.LastZxid, member.State.Sessions.Count));
        Assert.Equal((new Zxid(10), new Zxid(30)), (member.Recent.Before, member.Recent.Last));
        Assert.Contains(SnapshotPath(20), Assert.Single(store.Notes), StringComparison.Ordinal);

        Assert.True(store.TryTruncate(new Zxid(25), mustRebuild: true, out RecoveredState? rebuilt));
        Assert.Equal(25, rebuilt!.Sessions.Count);
    }

    [Fact]
    public void Purging_keeps_the_older_snapshot_that_recovery_used_because_the_newest_one_was_unparsable()
    {
        WriteHistory();
        Corrupt(20, Orphan);
        using (StorageEngine engine = StorageEngine.Open(PhysicalDisk.Instance, Options))
        {
            _ = StateRebuild.Run(engine.Recovery, out _);
            Entries.WriteSnapshot(engine, 30);
            Assert.Empty(engine.Purge());
            File.Delete(SnapshotPath(30));
            Assert.Contains(SnapshotPath(0), engine.PurgeToNewest());
        }

        Assert.Equal(30, Load().Sessions.Count);
    }

    [Fact]
    public void Snapshot_installed_at_the_zxid_of_an_unparsable_one_is_used_for_later_rebuilds()
    {
        WriteHistory();
        Corrupt(20, Orphan);
        using var store = MemberStore.Open(PhysicalDisk.Instance, Options);
        _ = store.Recover(1 << 20);
        Assert.True(store.TryTruncate(new Zxid(20), mustRebuild: true, out RecoveredState? state));

        store.Install(state!);
        store.AppendAndFlush(Entries.Batch(21, 2));
        Assert.True(store.TryTruncate(new Zxid(21), mustRebuild: true, out state));
        Assert.Equal((21, 1), (state!.Sessions.Count, state.Replayed));
    }

    [Theory]
    [InlineData("log.b log.15")]
    [InlineData("log.b")]
    [InlineData("snapshot.0 snapshot.a")]
    public void Start_is_refused_if_the_remaining_files_lack_transactions_of_the_damaged_snapshot(string missing)
    {
        WriteHistory();
        Corrupt(20, Orphan);
        foreach (string name in missing.Split(' '))
            File.Delete(Path.Combine(Options.SnapshotFiles, name));
        string[] before = Directory.GetFiles(Options.SnapshotFiles);

        Assert.Equal(ExitCode.DataRefused, ExitCode.Of(Assert.ThrowsAny<StorageException>(Load)));
        Assert.Equal(before, Directory.GetFiles(Options.SnapshotFiles));
    }

    /// <summary>
    /// When an Apache follower receives a snapshot, the transactions in it never reach the follower's logs. If that gap falls between two
    /// epochs, the zxids do not reveal it, so falling back to an older snapshot would silently lose data.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Start_is_refused_if_a_damaged_snapshot_covers_transactions_that_are_in_no_log(bool isSealed)
    {
        long received = Zxid.Create(2, 5).Value;
        WriteHistory();
        using (StorageEngine engine = StorageEngine.Open(PhysicalDisk.Instance, Options))
        {
            Entries.WriteSnapshot(engine, received);
            engine.AppendAndFlush(Entries.Batch(received + 1, 3));
        }

        if (isSealed)
            Corrupt(received, Orphan);
        else
            File.WriteAllBytes(SnapshotPath(received), []);

        Assert.Contains(SnapshotPath(received), Assert.Throws<DataDirectoryException>(Load).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_verify_command_reports_an_unparsable_snapshot_and_that_the_server_can_still_start()
    {
        WriteHistory();
        Corrupt(20, Orphan);

        (int code, string output) = await VerifyAsync(_directory.Path);
        Assert.Equal(ExitCode.DataRefused, code);
        Assert.Matches("snapshot.14\"? state damaged", output);
        Assert.Matches("start state possible snapshot .*snapshot.a\"? lastZxid 0x1e replayed 20", output);
        Assert.Equal(ExitCode.DataRefused, (await VerifyAsync(SnapshotPath(20))).Code);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Server_starts_even_if_a_snapshot_has_a_corrupt_byte_that_its_checksums_do_not_reveal(bool loadAhead)
    {
        WriteHistory();
        Dictionary<string, byte[]> files =
            Directory.GetFiles(Options.SnapshotFiles).ToDictionary(static path => path, File.ReadAllBytes, StringComparer.Ordinal);
        byte[] intact = files[SnapshotPath(20)];
        int fallbacks = 0;
        for (int offset = 0; offset < intact.Length - SealedSnapshot.TrailerLength; offset += loadAhead ? 7 : 1)
        {
            byte[] changed = files[SnapshotPath(20)] = [.. intact];
            changed[offset] ^= 0x81;
            SealedSnapshot.Reseal(changed);
            MutantDisk disk = new(files);
            var found = StorageRecovery.Examine(disk, Options, new SnapshotStore(disk, Options.SnapshotFiles, 1 << 16), []);
            Assert.Equal(new Zxid(30), StateRebuild.Run(found, loadAhead, replayAhead: false, out _).LastZxid);
            fallbacks += found.Damaged.Count;
        }

        Assert.True(fallbacks > 5, $"Only {fallbacks} changes made the snapshot unreadable.");
    }

    private static async Task<(int Code, string Output)> VerifyAsync(string path)
    {
        using StringWriter output = new();
        int code = await ServerCommandLine.Build([]).Parse(["verify", path]).InvokeAsync(
            new InvocationConfiguration { Output = output, Error = output }, TestContext.Current.CancellationToken);
        return (code, output.ToString());
    }

    /// <summary>Opens 30 sessions in three logs, each of which begins after a snapshot.</summary>
    private void WriteHistory()
    {
        using StorageEngine engine = StorageEngine.Open(PhysicalDisk.Instance, Options);
        RecoveredState state = new();
        for (int first = 1; first < 30; first += 10)
        {
            using (SnapshotFileWriter file = engine.BeginSnapshot(state.LastZxid))
                new ReceivedState(state).WriteTo(file);
            engine.AppendAndFlush(Entries.Batch(first, 10));
            engine.Roll();
            for (int zxid = first; zxid < first + 10; zxid++)
                state.Replay(Entries.Session(zxid));
        }
    }

    private RecoveredState Load()
    {
        using StorageEngine engine = StorageEngine.Open(PhysicalDisk.Instance, Options);
        return StateRebuild.Run(engine.Recovery, out _);
    }

    private void Corrupt(long zxid, string replacement) => SealedSnapshot.Replace(SnapshotPath(zxid), Quota, replacement);

    private string SnapshotPath(long zxid) => Path.Combine(Options.SnapshotFiles, DataFileName.Snapshot(new Zxid(zxid)));
}
