using System.Buffers.Binary;
using Coordination.Server.Storage;
using Coordination.Testing;
using Snappier;

namespace Coordination.Server.Tests.Storage;

public sealed class InheritedFilesTests
{
    [Fact]
    public void Damaged_Snappy_snapshot_is_skipped_for_an_older_one()
    {
        SimulatedDisk disk = Golden.Load("restarted");
        byte[] whole = [.. SnappyBlockStream.Magic, 0, 0, 0, 1, 0, 0, 0, 1, .. disk.Get(Golden.File("snapshot.25")).Chunk(500).SelectMany(Block)];
        disk.Delete(Golden.File("snapshot.25"));
        Assert.Equal((0x25L, 0x3bL), Start(whole));

        // Some changes are harmless: the reader ignores the version in bytes 8 to 15, and another Snappy offset can yield the same data.
        for (int i = 0; i < whole.Length; i += i < 30 ? 1 : 37)
        {
            Assert.Equal((0xfL, 0x3bL), Start(whole[..i]));
            Assert.Equal(0x3bL, Start([.. whole[..i], (byte)~whole[i], .. whole[(i + 1)..]]).Last);
        }

        (long Snapshot, long Last) Start(byte[] snapshot)
        {
            disk.Put(Golden.File("snapshot.25.snappy"), snapshot);
            Outcome outcome = Outcome.Of(disk);
            return (outcome.Snapshot.Value, outcome.Last);
        }
    }

    [Fact]
    public void Log_without_a_snapshot_is_accepted_only_if_it_starts_at_the_first_transaction()
    {
        SimulatedDisk disk = Golden.Load("restarted");
        foreach (DiskEntry file in disk.List(Golden.File("").TrimEnd('/', '\\')).Where(static file => DataFileName.LooksLikeSnapshot(file.Name)))
            disk.Delete(Golden.File(file.Name));
        StorageOptions options = new() { DataDirectory = Golden.Directory, TrustsMissingSnapshot = true };
        using (StorageEngine engine = StorageEngine.Open(disk, options))
        {
            Assert.Equal(0x3b, engine.Recovery.Records);
            Assert.Contains(engine.Recovery.Notes, static note => note.Contains("snapshot.trust.empty", StringComparison.Ordinal));
        }

        disk.Delete(Golden.File("log.1"));
        Assert.Contains("missing", Assert.Throws<CorruptLogException>(() => StorageEngine.Open(disk, options)).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("real", "link", true)]
    [InlineData("real/new/deeper", "link/new/./deeper/", true)]
    [InlineData("later", "dangling", true)]
    [InlineData("real/a", "link/b", false)]
    [InlineData("real", "loop", false)]
    [InlineData("real/same", "later/same", false)]
    public void Two_paths_to_one_directory_do_not_count_as_a_separate_log_directory(string data, string logs, bool isSame)
    {
        LinuxOnly.Require();
        using TempDirectory home = new();
        Directory.CreateDirectory(home.Combine("real"));
        foreach ((string link, string target) in ((string, string)[])[("link", "real"), ("dangling", home.Combine("later")), ("loop", "loop")])
            Directory.CreateSymbolicLink(home.Combine(link), target);
        CoordinationServerOptions options = new() { DataDirectory = home.Combine(data), DataLogDirectory = home.Combine(logs) };
        Assert.Equal(isSame, options.SeparateLogDirectory is null);
    }

    private static byte[] Block(byte[] content)
    {
        byte[] block = [0, 0, 0, 0, .. Snappy.CompressToArray(content)];
        BinaryPrimitives.WriteInt32BigEndian(block, block.Length - sizeof(int));
        return block;
    }
}
