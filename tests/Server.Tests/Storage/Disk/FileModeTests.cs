using System.Runtime.Versioning;
using Coordination.Protocol;
using Coordination.Server.Storage;
using Coordination.Testing;

namespace Coordination.Server.Tests.Storage.Disk;

[SupportedOSPlatform("linux")]
public sealed class FileModeTests : IDisposable
{
    private const string Members = "server.1=zk1:2888:3888\nserver.2=zk2:2888:3888\n";
    private const int OtherUserId = 54321;

    private readonly TempDirectory _directory = new();

    public FileModeTests() => LinuxOnly.Require();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("600", false)]
    [InlineData("440", false)]
    [InlineData("664", false)]
    [InlineData("640", true)]
    public void Rewritten_configuration_and_its_copies_have_the_mode_and_owner_of_the_original(string mode, bool isPortable)
    {
        string file = Write("zoo.cfg", "ssl.keyStore.password=secret\n" + Members, mode);
        _ = UnixOwner.TrySet(file, OtherUserId, OtherUserId + 1);
        (int, int) owner = UnixOwner.Of(file);
        Write("zoo.cfg.tmp", "left by a crash", "444");

        DynamicConfigurationFiles files = new(Disk(isPortable), file);
        files.BackUp();
        files.SaveCommitted(QuorumConfiguration.Parse(Members).WithVersion(5), dropsClientPort: false);

        Assert.Equal(3, Directory.GetFiles(_directory.Path).Length);
        Assert.All(Directory.GetFiles(_directory.Path), path => Assert.Equal((Mode(mode), owner), (File.GetUnixFileMode(path), UnixOwner.Of(path))));
    }

    [Fact]
    public void Rewritten_epoch_file_keeps_its_Unix_permissions()
    {
        string file = Write("currentEpoch", "1", "660");
        EpochFiles.Open(PhysicalDisk.Instance, _directory.Path, Zxid.Create(1, 1)).Save(2, 2);
        Assert.Equal(Mode("660"), File.GetUnixFileMode(file));

        EpochFiles epochs = EpochFiles.Open(PhysicalDisk.Instance, _directory.Path, Zxid.Create(1, 1));
        epochs.Save(3, 2);
        epochs.Announce(3);
        epochs.Save(3, 3);
        Assert.Equal(Mode("660"), File.GetUnixFileMode(file));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void New_snapshots_and_logs_are_accessible_only_to_their_owner(bool isPortable)
    {
        StorageOptions options = new() { DataDirectory = _directory.Path, PreAllocSizeKiB = 0 };
        using StorageEngine engine = StorageEngine.Open(Disk(isPortable), options);
        Entries.WriteSnapshot(engine, 0);
        engine.AppendAndFlush(Entries.Batch(1, 1));
        Assert.Equal([Mode("600"), Mode("600")], Directory.GetFiles(options.SnapshotFiles).Select(File.GetUnixFileMode));
    }

    [Fact]
    public async Task Secret_file_may_be_readable_by_the_servers_group()
    {
        await using EmbeddedServer server = await StartAsync(Write("secret", "a secret that is long enough", "440"));
        Assert.True(File.Exists(_directory.Combine("data/session-passwords")));
    }

    [Theory]
    [InlineData("660")]
    [InlineData("444")]
    public async Task Secret_file_is_refused_if_its_permissions_go_beyond_read_access_for_the_servers_group(string mode)
    {
        string file = Write("secret", "a secret that is long enough", mode);
        ServerConfigurationException rejection = await Assert.ThrowsAsync<ServerConfigurationException>(async () => await StartAsync(file));
        Assert.Contains("other users", rejection.Message, StringComparison.Ordinal);
    }

    private static UnixFileMode Mode(string octal) => (UnixFileMode)Convert.ToInt32(octal, 8);

    private static PhysicalDisk Disk(bool isPortable) => isPortable ? new(PhysicalDisk.PortableCalls) : PhysicalDisk.Instance;

    private ValueTask<EmbeddedServer> StartAsync(string secret) => EmbeddedServer.StartAsync(
        new EmbeddedServerOptions { DataDirectory = _directory.Combine("data"), Configure = options => options.Security.EnsembleSecretFile = secret },
        TestContext.Current.CancellationToken);

    private string Write(string name, string text, string mode)
    {
        string path = _directory.Combine(name);
        File.WriteAllText(path, text);
        File.SetUnixFileMode(path, Mode(mode));
        return path;
    }
}
