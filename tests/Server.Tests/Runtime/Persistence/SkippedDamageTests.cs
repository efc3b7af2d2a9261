using System.CommandLine;
using Coordination.Protocol;
using Coordination.Server.Commands;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Peers;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Storage;
using Coordination.Server.Tests.Storage;
using Coordination.Testing;

namespace Coordination.Server.Tests.Runtime.Persistence;

/// <summary>A member has transactions 1 to 60 of epoch 3 in three logs of 20 each, and one snapshot besides the empty one.</summary>
public sealed class SkippedDamageTests
{
    private const int RecordLength = LogRecord.MinEntryLength + 4 + LogRecord.Overhead;
    private const string Files = "/data/version-2";
    private const string Quarantine = "/data/quarantine";
    private const string Permission = "/data/accept-data-loss";

    private static StorageOptions Options => new() { DataDirectory = "/data", PreAllocSizeKiB = 0, RepairsDamage = true, Random = new Random(1) };

    [Theory]
    [InlineData(40, 10)]
    [InlineData(40, 40)]
    [InlineData(30, 21)]
    [InlineData(30, 25)]
    [InlineData(30, 30)]
    [InlineData(60, 50)]
    public void Member_can_still_vote_if_its_snapshot_already_contains_the_transaction_that_is_damaged_in_the_log(int snapshot, int damaged)
    {
        SimulatedDisk healthy = Member(snapshot);
        for (int at = 0; at < RecordLength; at++)
        {
            SimulatedDisk disk = healthy.Copy();
            Flip(disk, damaged, at);
            using var store = MemberStore.Open(disk, Options);
            RecoveredState state = store.Recover(1 << 20).State;
            Assert.Equal((at, null, Id(60), 60), (at, store.Engine.Unusable, state.LastZxid, state.Sessions.Count));
        }
    }

    [Theory]
    [InlineData(40)]
    [InlineData(30)]
    public void Log_damage_that_the_snapshot_covers_is_reported_once_and_no_file_is_removed(int snapshot)
    {
        SimulatedDisk disk = Member(snapshot);
        string log = Flip(disk, 25);
        string[] before = [.. History(disk, Files).Keys];
        using var store = MemberStore.Open(disk, Options);
        Assert.Contains(log, Assert.Single(store.Notes), StringComparison.Ordinal);
        Assert.Equal(before, History(disk, Files).Keys);
    }

    [Theory]
    [InlineData(31, 31)]
    [InlineData(30, 31)]
    [InlineData(25, 40)]
    public void Member_cannot_vote_if_a_transaction_after_its_snapshot_is_damaged(int first, int second)
    {
        SimulatedDisk disk = Member(30);
        Flip(disk, first);
        Flip(disk, second, at: 21);
        using var store = MemberStore.Open(disk, Options);
        _ = store.Recover(1 << 20);
        Assert.False(store.IsTrusted);
    }

    [Fact]
    public void Member_requests_a_snapshot_if_a_truncation_needs_the_damaged_part_of_the_log()
    {
        SimulatedDisk disk = Member(40);
        Flip(disk, 25);
        using var store = MemberStore.Open(disk, Options);
        Assert.False(store.TryTruncate(Id(35), mustRebuild: true, out _));
    }

    [Theory]
    [InlineData("old damage", "possible")]
    [InlineData("new damage", "\"without a vote\"")]
    [InlineData("lost log", "\"without a vote\"")]
    [InlineData("needsResync", "\"without a vote\"")]
    [InlineData("currentEpoch", "refused")]
    public async Task The_verify_command_predicts_whether_a_member_with_damaged_files_would_start_and_could_vote(string fault, string expected)
    {
        SimulatedDisk disk = Member(40);
        if (fault.EndsWith("damage", StringComparison.Ordinal))
            Flip(disk, fault == "old damage" ? 25 : 45);
        else if (fault == "lost log")
            disk.Delete(LogOf(45));
        else
            disk.Put($"{Files}/{fault}", "1"u8.ToArray());
        using TempDirectory directory = new();
        string files = Directory.CreateDirectory(directory.Combine("version-2")).FullName;
        foreach (DiskEntry file in disk.List(Files))
            await File.WriteAllBytesAsync(Path.Combine(files, file.Name), disk.Get($"{Files}/{file.Name}"), TestContext.Current.CancellationToken);
        Dictionary<string, byte[]> before = Content();

        using StringWriter output = new();
        int code = await ServerCommandLine.Build([]).Parse(["verify", directory.Path]).InvokeAsync(
            new InvocationConfiguration { Output = output, Error = output }, TestContext.Current.CancellationToken);

        Assert.Contains($"start state {expected} ", output.ToString(), StringComparison.Ordinal);
        Assert.Equal(ExitCode.DataRefused, code);
        Assert.Equal(before, Content());
        string started = "refused";
        _ = Record.Exception(() =>
        {
            using var store = MemberStore.Open(disk, Options);
            _ = store.Recover(1 << 20);
            started = store.IsTrusted ? "possible" : "\"without a vote\"";
        });
        Assert.Equal(expected, started);

        Dictionary<string, byte[]> Content() =>
            Directory.GetFiles(directory.Path, "*", SearchOption.AllDirectories).ToDictionary(static path => path, File.ReadAllBytes, StringComparer.Ordinal);
    }

    [Fact]
    public void Accepting_data_loss_quarantines_all_files_and_copies_back_only_the_salvaged_data()
    {
        SimulatedDisk disk = ToSalvage();
        SortedDictionary<string, byte[]> before = History(disk, Files);
        using var store = MemberStore.Open(disk, Options);

        Assert.Equal(Id(34), store.Engine.Last);
        Assert.Equal(before, History(disk, $"{Quarantine}/1/version-2"));
        Assert.Equal(["log.300000015", "snapshot.30000001e"], History(disk, Files).Keys);
        Assert.Equal(FileHeader.Length + (14 * RecordLength), disk.Get(LogOf(34)).Length);
    }

    [Fact]
    public void Accepting_data_loss_without_enough_free_space_changes_nothing()
    {
        SimulatedDisk disk = ToSalvage();
        SortedDictionary<string, byte[]> before = History(disk, Files);
        long needed = before["snapshot.30000001e"].Length + FileHeader.Length + (14 * RecordLength);
        disk.Available = new DiskSpace(needed - 1, 1 << 20);
        Assert.Contains($"{needed} bytes", Assert.Throws<DataDirectoryException>(() => MemberStore.Open(disk, Options)).Message, StringComparison.Ordinal);
        Assert.Equal(before, History(disk, Files));

        disk.Available = new DiskSpace(needed, 1 << 20);
        using var store = MemberStore.Open(disk, Options);
        Assert.Equal(Id(34), store.Engine.Last);
    }

    [Fact]
    public void Power_loss_while_salvaging_a_damaged_log_loses_no_file_and_the_next_start_finishes_the_salvage()
    {
        SimulatedDisk damaged = ToSalvage();
        bool isDone = false;
        for (int step = 1; !isDone; step++)
        {
            SimulatedDisk disk = damaged.Copy();
            disk.CrashAt = step;
            Exception? crash = Record.Exception(() => MemberStore.Open(disk, Options).Dispose());
            Assert.True(crash is null or SimulatedCrashException, crash?.ToString());
            isDone = crash is null;
            for (int seed = 0; seed < 3; seed++)
            {
                SimulatedDisk after = disk.AfterCrash(new Random(step), seed / 2.0);
                using var store = MemberStore.Open(after, Options);
                Assert.Equal((step, Id(34), true), (step, store.Recover(1 << 20).State.LastZxid, store.IsTrusted));
                KeyValuePair<string, byte[]>[] kept = [.. History(after, $"{Quarantine}/1/version-2"), .. History(after, $"{Quarantine}/2/version-2")];
                foreach ((string name, byte[] content) in History(damaged, Files))
                    Assert.Contains(kept, file => file.Key == name && file.Value.AsSpan().SequenceEqual(content));
            }
        }
    }

    private static Zxid Id(int counter) => Zxid.Create(3, (uint)counter);

    private static string LogOf(int counter) => Path.Combine(Options.LogFiles, DataFileName.Log(Id(((counter - 1) / 20 * 20) + 1)));

    private static SortedDictionary<string, byte[]> History(SimulatedDisk disk, string directory) => new(
        disk.List(directory).Select(static file => file.Name)
            .Where(static name => DataFileName.LooksLikeLog(name) || DataFileName.LooksLikeSnapshot(name))
            .ToDictionary(static name => name, name => disk.Get($"{directory}/{name}"), StringComparer.Ordinal),
        StringComparer.Ordinal);

    private static string Flip(SimulatedDisk disk, int counter, int at = 20)
    {
        byte[] bytes = disk.Get(LogOf(counter));
        bytes[FileHeader.Length + ((counter - 1) % 20 * RecordLength) + at] ^= 4;
        disk.Put(LogOf(counter), bytes);
        return LogOf(counter);
    }

    private static SimulatedDisk ToSalvage()
    {
        SimulatedDisk disk = Member(30);
        Flip(disk, 35);
        disk.Put(Permission, []);
        return disk;
    }

    private static SimulatedDisk Member(int snapshot)
    {
        SimulatedDisk disk = new();
        using var store = MemberStore.Open(disk, Options);
        RecoveredState state = store.Recover(1 << 20).State;
        store.SaveEpochs(3, 3);
        for (int first = 1; first < 60; first += 20)
        {
            store.AppendAndFlush(Entries.Batch(Id(first).Value, 20));
            store.Roll();
        }

        for (int counter = 1; counter <= snapshot; counter++)
            state.Replay(Entries.Session(Id(counter).Value));
        using (SnapshotFileWriter file = store.Engine.BeginSnapshot(state.LastZxid))
            new ReceivedState(state).WriteTo(file);
        store.Commits.Write(CommitRecord.None with { Committed = Id(60) }, sync: true);
        return disk;
    }
}
