using System.Text.RegularExpressions;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Hosting;
using Coordination.Server.Network;
using Coordination.Server.Storage;
using Coordination.Server.Tests.Hosting.Ensemble;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests.Releases;

/// <summary>Opens copies of the data directories in tests/Releases, which the released builds wrote.</summary>
public sealed partial class ReleasedDataTests
{
    public static TheoryData<string> Releases => [.. ReleasedFiles.Versions];

    public static TheoryData<string> ReleasesWithRepair => [.. ReleasedFiles.Since("0.1.1")];

    public static TheoryData<string> ReleasesWithInit => [.. ReleasedFiles.Since("0.2.0")];

    public static TheoryData<string> ReleasesWithPreparedMember => [.. ReleasedFiles.Since("0.5.0")];

    public static TheoryData<string> ReleasesWithGrowth => [.. ReleasedFiles.Since("0.6.0")];

    public static TheoryData<string> ReleasesWithLastMembers => [.. ReleasedFiles.Since("0.7.0")];

    public static TheoryData<string> ReleasesWithLocalMembers => [.. ReleasedFiles.Since("0.8.0")];

    /// <summary>
    /// Both root znodes have the same kinds of children. One subtree is recovered from the snapshot, the other from the log.
    /// </summary>
    public static MatrixTheoryData<string, string> Roots => new(ReleasedFiles.Versions, ["/in-snapshot", "/in-log"]);

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task Standalone_data_from_an_earlier_release_opens_with_an_identical_tree_and_accepts_writes(string release)
    {
        using TempDirectory copy = ReleasedFiles.Copy(release, "standalone");
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { DataDirectory = copy.Path, Configure = Configure });
        await using CoordinationClient client = RecordedState.Connect(server.ConnectionString);

        await AssertTreeAsync(Expected(release, "standalone.tree.txt"), client);
        await AssertWritesContinueAsync(client, "/in-snapshot");
        await AssertWritesContinueAsync(client, "/in-log");

        List<string> written = await RecordedState.TreeAsync(client);
        await server.RestartAsync();
        await AssertTreeAsync(written, client);
    }

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task Session_stored_by_an_earlier_release_resumes_with_its_password_and_owns_its_ephemerals(string release)
    {
        using TempDirectory copy = ReleasedFiles.Copy(release, "standalone");
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { DataDirectory = copy.Path, Configure = Configure });

        await AssertSessionResumesAsync(release, "standalone", server.ConnectionString, "/in-snapshot/ephemeral", "/in-log/ephemeral");
    }

    /// <summary>The stat of a znode does not show whether it is a container or has a TTL, so the tree comparison cannot check it.</summary>
    [Theory]
    [MemberData(nameof(Roots))]
    public async Task Containers_ttls_quotas_and_ACLs_stored_by_an_earlier_release_still_apply(string release, string root)
    {
        using TempDirectory copy = ReleasedFiles.Copy(release, "standalone");
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new()
        {
            DataDirectory = copy.Path,
            Configure = static options =>
            {
                Configure(options);
                options.ContainerCheckInterval = TimeSpan.FromMilliseconds(20);
            },
        });
        await using CoordinationClient client = CoordinationClient.Create(server.ConnectionString);

        await client.WaitUntilDeletedAsync($"{root}/short-ttl").AsTask().WaitAsync(Hang.Limit);
        await client.DeleteAsync($"{root}/container/child");
        await client.WaitUntilDeletedAsync($"{root}/container").AsTask().WaitAsync(Hang.Limit);
        Assert.NotNull(await client.ExistsAsync($"{root}/long-ttl"));

        var overQuota = await Assert.ThrowsAnyAsync<CoordinationException>(async () => await client.CreateAsync($"{root}/limited/another"));
        Assert.Equal(ErrorCode.QuotaExceeded, overQuota.Code);

        await Assert.ThrowsAsync<AccessDeniedException>(async () => await client.TryGetAsync($"{root}/private"));
        await client.AuthenticateAsync(CoordinationCredential.Digest("ann", "fixture"));
        Assert.NotNull(await client.TryGetAsync($"{root}/private"));
    }

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task Ensemble_reconfigured_by_an_earlier_release_starts_from_its_zoo_cfg_files(string release)
    {
        LinuxOnly.Require();
        using TempDirectory copy = ReleasedFiles.Copy(release, "ensemble");
        using Relocation relocation = new(copy.Path);

        await AssertEnsembleAsync(release, "ensemble", id =>
            ServerConfiguration.Read(Path.Combine(copy.Path, $"{id}", "zoo.cfg"), [], new Dictionary<string, string>()).Options);
    }

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task Ensemble_reconfigured_by_an_earlier_release_starts_from_its_stored_members_without_zoo_cfg(string release)
    {
        LinuxOnly.Require();
        using TempDirectory copy = ReleasedFiles.Copy(release, "embedded-ensemble");
        using Relocation relocation = new(copy.Path);
        string[] stored = await File.ReadAllLinesAsync(Path.Combine(copy.Path, "1", "ensemble.dynamic"));

        await AssertEnsembleAsync(release, "embedded-ensemble", id =>
        {
            CoordinationServerOptions options =
                new EmbeddedEnsembleOptions().ToServerOptions(id, copy.Combine($"{id}"), copy.Combine("ensemble.secret"), port: 0);
            Configure(options);

            // As before the reconfiguration, the options list member 3 as an observer. The stored configuration must override them.
            foreach (QuorumMember member in QuorumConfiguration.Parse(string.Join('\n', stored)).Members)
                options.Ensemble.Servers[member.Id] = EnsembleMemberOptions.Parse(member.ToString());
            options.Ensemble.Servers[3].Role = QuorumRole.Observer;
            return options;
        });
    }

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task Embedded_ensemble_opens_the_data_of_an_earlier_release_on_new_ports(string release)
    {
        LinuxOnly.Require();
        using TempDirectory copy = ReleasedFiles.Copy(release, "embedded-ensemble");
        await using EmbeddedEnsemble ensemble = await StartEnsembleAsync(copy, voters: 2, observers: 1);
        await using CoordinationClient client = RecordedState.Connect(ensemble.ConnectionString);

        await AssertMigratedTreeAsync(Expected(release, "embedded-ensemble.tree.txt"), client);
        await AssertWritesContinueAsync(client, "/after-reconfiguration");
    }

    /// <summary>
    /// Reads the commit record file directly. A member silently replaces that file if it is unreadable, so a successful start would prove
    /// nothing.
    /// </summary>
    [Theory]
    [MemberData(nameof(ReleasesWithRepair))]
    public void Commit_record_from_an_earlier_release_is_read_with_its_ensemble_id_zxid_and_epochs(string release)
    {
        using TempDirectory copy = ReleasedFiles.Copy(release, "repair");
        string[] tree = Expected(release, "repair.tree.txt");

        CommitRecord record = Assert.NotNull(new CommitRecordFile(PhysicalDisk.Instance, new() { DataDirectory = copy.Combine("1") }).TryRead());

        Assert.Equal($"\"ensemble={record.Id:N}\"", Field("/zookeeper", "data"));
        Assert.Equal(Modified("/zookeeper"), record.ChosenAt);

        // The last transaction closed the session that created this znode.
        Assert.Equal(Modified("/second-epoch").Value + 1, record.Committed.Value);
        Assert.True(record.Gaps.Contains(Modified("/first-epoch")));
        Assert.False(record.Gaps.Contains(Modified("/second-epoch")));

        string Field(string path, string name) => tree.Select(static line => line.Split(' ')).Single(words => words[0] == path)
            .Single(word => word.StartsWith($"{name}=", StringComparison.Ordinal))[(name.Length + 1)..];

        Zxid Modified(string path) => new(Convert.ToInt64(Field(path, "mzxid"), 16));
    }

    [Theory]
    [MemberData(nameof(ReleasesWithRepair))]
    public async Task Member_completes_a_repair_that_an_earlier_release_began_and_keeps_the_quarantined_files(string release)
    {
        LinuxOnly.Require();
        using TempDirectory copy = ReleasedFiles.Copy(release, "repair");
        ResyncFile mark = new(PhysicalDisk.Instance, new() { DataDirectory = copy.Combine("3") });
        string[] earlier = Quarantined(1);
        Assert.NotNull(mark.Reason);

        await using EmbeddedEnsemble ensemble = await StartEnsembleAsync(copy, voters: 3, observers: 0);
        await using CoordinationClient client = RecordedState.Connect(ensemble[3].ConnectionString);

        await AssertTreeAsync(Expected(release, "repair.tree.txt"), client);
        Assert.Null(mark.Reason);
        Assert.Equal(earlier, Quarantined(1));
        Assert.NotEmpty(Quarantined(2));

        string[] Quarantined(int slot) =>
        [
            .. Directory.GetFiles(copy.Combine($"3/quarantine/{slot}/version-2")).Order(StringComparer.Ordinal)
                .Select(static file => $"{Path.GetFileName(file)} {Convert.ToHexString(File.ReadAllBytes(file))}"),
        ];
    }

    [Theory]
    [MemberData(nameof(ReleasesWithInit))]
    public void Member_settings_from_the_init_command_of_an_earlier_release_keep_their_meaning(string release)
    {
        LinuxOnly.Require();
        using TempDirectory copy = ReleasedFiles.Copy(release, "init");
        using Relocation relocation = new(copy.Path);

        CoordinationServerOptions options =
            ServerConfiguration.Read(copy.Combine("member-2/zoo.cfg"), [], new Dictionary<string, string>()).Options;

        Assert.Equal(copy.Combine("member-2/data"), options.DataDirectory);
        Assert.True(options.EnforceQuota);
        Assert.True(options.Security.EnforceAuthentication);
        Assert.Equal(["x509"], options.Security.EnforcedSchemes);
    }

    [Theory]
    [MemberData(nameof(ReleasesWithPreparedMember))]
    public void The_settings_of_a_member_that_an_earlier_release_prepared_keep_their_meaning(string release)
    {
        LinuxOnly.Require();
        using TempDirectory copy = ReleasedFiles.Copy(release, "prepared");
        using Relocation relocation = new(copy.Path);

        CoordinationServerOptions options =
            ServerConfiguration.Read(copy.Combine("ensemble/member-4/zoo.cfg"), [], new Dictionary<string, string>()).Options;

        Assert.Equal(copy.Combine("ensemble/member-4/data"), options.DataDirectory);
        Assert.Equal(copy.Combine("ensemble/member-4/member.pem"), options.QuorumTls.KeyStore.Location);
        Assert.Equal(2284, options.Tls.Port);
        Assert.True(options.Security.EnforceAuthentication);
    }

    /// <summary>The recorded certificates expire, so the members run without TLS.</summary>
    [Theory]
    [MemberData(nameof(ReleasesWithGrowth))]
    public async Task Members_that_grew_with_an_earlier_release_stay_one_ensemble_with_their_first_member_lists(string release)
    {
        await using HostFolders hosts = new();
        DeployGrown(hosts, release);

        await hosts.StartAsync(1);

        Assert.False(await hosts.CanLeadAloneAsync(1));
        await hosts.StartAsync(2, 3);
        await hosts.WaitForAsync(1, 2, 3);
        await hosts.WaitForZnodeAsync("/before-growth");
        await hosts.WaitForZnodeAsync("/after-growth");
        await hosts.CreateAsync("/after-upgrade");
    }

    /// <summary>The log, the snapshots and the dynamic files also list the members, so the first member loses them.</summary>
    [Theory]
    [MemberData(nameof(ReleasesWithLastMembers))]
    public async Task A_member_finds_the_other_voters_in_the_last_member_list_of_an_earlier_release(string release)
    {
        await using HostFolders hosts = new();
        DeployGrown(hosts, release);
        Directory.Delete(hosts.PathOf(1, "data/version-2"), recursive: true);
        hosts.DeleteSettings(1);
        hosts.Deploy(1, 1);
        hosts.Touch(1, "data/initialize");
        hosts.Deploy(2, 1, 2, 3);
        hosts.Deploy(3, 1, 2, 3);

        await hosts.StartAsync(1);

        Assert.False(await hosts.CanLeadAloneAsync(1));
        await hosts.StartAsync(2, 3);
        await hosts.WaitForZnodeAsync("/after-growth");
    }

    /// <summary>A standalone server finds its former voters only in <c>members.local</c>.</summary>
    [Theory]
    [MemberData(nameof(ReleasesWithLocalMembers))]
    public async Task A_member_of_an_earlier_release_refuses_to_start_standalone(string release)
    {
        await using HostFolders hosts = new();
        DeployGrown(hosts, release);
        hosts.Edit(1, "zoo.cfg", "reconfigEnabled=true", "");
        hosts.Edit(1, "zoo.cfg", "standaloneEnabled=false", "");

        var refusal = await Assert.ThrowsAsync<ServerConfigurationException>(() => hosts.StartAsync(1));

        Assert.Contains("refuses to serve alone", refusal.Message, StringComparison.Ordinal);
    }

    /// <summary>Copies the three hosts, moves their saved member lists to free ports, and gives each its first <c>zoo.cfg</c>.</summary>
    private static void DeployGrown(HostFolders hosts, string release)
    {
        int[] ids = [1, 2, 3];
        foreach (int id in ids)
        {
            hosts.CopyFrom(ReleasedFiles.PathOf(release, "grown", $"host-{id}"), id);
            hosts.Deploy(id, [.. ids.Where(listed => listed == 1 || listed == id)]);
            string folder = hosts.PathOf(id, "");
            string[] lists = [.. Directory.GetFiles(folder, "zoo.cfg.dynamic*"), .. Directory.GetFiles(hosts.PathOf(id, "data"), "members.l*")];
            foreach (string name in lists.Select(file => Path.GetRelativePath(folder, file)))
                Array.ForEach(ids, other => hosts.Edit(id, name, $"127.0.0.{other}:2888:3888:participant", hosts.LineOf(other)));
        }
    }

    private static void Configure(CoordinationServerOptions options)
    {
        options.LogPreallocation = 4096;
        options.ExtendedTypes = true;
        options.EnforceQuota = true;
        options.ReconfigEnabled = true;
        options.MaxSessionTimeout = RecordedState.SessionTimeout;
        options.ContainerCheckInterval = TimeSpan.FromDays(1);
        options.Security.SuperDigest = RecordedState.SuperDigest;
    }

    private static string[] Expected(string release, string file) => File.ReadAllLines(ReleasedFiles.PathOf(release, "expected", file));

    /// <summary>A frozen clock prevents timeouts between members, so a stalled machine cannot cause an election during a write.</summary>
    private static FakeTimeProvider StoppedClock() => new(TimeProvider.System.GetUtcNow());

    private static Task<EmbeddedEnsemble> StartEnsembleAsync(TempDirectory copy, int voters, int observers)
    {
        EmbeddedEnsembleOptions ensemble = new()
        {
            DataDirectory = copy.Path,
            Observers = observers,
            TimeProvider = StoppedClock(),
            Configure = static (_, options) => Configure(options),
        };
        return EmbeddedEnsemble.StartAsync(voters, ensemble).AsTask().WaitAsync(Hang.Limit);
    }

    private static async Task AssertEnsembleAsync(string release, string name, Func<int, CoordinationServerOptions> optionsOf)
    {
        List<ServerHost> members = [];
        List<Task> serving = [];
        try
        {
            for (int id = 1; id <= 3; id++)
            {
                TaskCompletionSource serves = new(TaskCreationOptions.RunContinuationsAsynchronously);
                ServerEnvironment environment = new()
                {
                    Time = StoppedClock(),
                    UsesManualTime = true,
                    StatusChanged = (status, isServing) => _ = isServing && serves.TrySetResult(),
                };
                members.Add(await ServerHost.StartAsync(optionsOf(id), environment, TestContext.Current.CancellationToken));
                serving.Add(serves.Task);
            }

            await Task.WhenAll(serving).WaitAsync(Hang.Limit);
            foreach (ServerHost member in members)
            {
                await using CoordinationClient reader = RecordedState.Connect(member.Endpoint.ToString());
                await AssertMigratedTreeAsync(Expected(release, $"{name}.tree.txt"), reader);
                Assert.Equal(Expected(release, $"{name}.members.txt"), await RecordedState.MembersAsync(reader));
            }

            string third = members[2].Endpoint.ToString();
            await AssertSessionResumesAsync(release, name, third, "/before-reconfiguration/ephemeral", "/after-reconfiguration/ephemeral");
            await using CoordinationClient writer = RecordedState.Connect(third);
            await AssertWritesContinueAsync(writer, "/after-reconfiguration");
        }
        finally
        {
            await Task.WhenAll(members.Select(static member => member.KillAsync()));
        }
    }

    /// <summary>
    /// Opening an ensemble's data may change only one thing: the znode /zookeeper gets an ensemble identity if it has none.
    /// </summary>
    private static async Task AssertMigratedTreeAsync(IReadOnlyList<string> recorded, CoordinationClient client)
    {
        const string Unset = "/zookeeper data=\"\" ";
        if (recorded.SingleOrDefault(static line => line.StartsWith(Unset, StringComparison.Ordinal)) is not { } before)
        {
            await AssertTreeAsync(recorded, client);
            return;
        }

        string after = Assert.Single(await RecordedState.TreeAsync(client), static line => line.StartsWith("/zookeeper ", StringComparison.Ordinal));
        Assert.Matches("^/zookeeper data=\"ensemble=[0-9a-f]{32}\" acl=world:anyone:31 .* version=1 .* children=2$", after);
        await AssertTreeAsync([.. recorded.Select(line => line == before ? after : line)], client);
    }

    private static async Task AssertTreeAsync(IReadOnlyList<string> expected, CoordinationClient client)
    {
        List<string> actual = await RecordedState.TreeAsync(client);
        string[] differences =
            [.. expected.Except(actual).Select(static line => "- " + line), .. actual.Except(expected).Select(static line => "+ " + line)];
        if (differences.Length > 0)
            Assert.Fail($"The tree differs from the recorded one:\n{string.Join('\n', differences)}");
    }

    private static async Task AssertWritesContinueAsync(CoordinationClient client, ZnodePath root)
    {
        ZnodeStat before = (await client.ExistsAsync(root / "multi"))!.Value;
        ZnodeStat after = await client.SetAsync(root / "multi", "changed"u8.ToArray(), before.Version);
        Znode next = await client.CreateAsync(root / "sequence" / "item-", default, new() { Kind = CreateKind.PersistentSequential });

        Assert.True(after.Mzxid > before.Mzxid);
        Assert.Equal("item-0000000002", next.Path.Name);
    }

    private static async Task AssertSessionResumesAsync(string release, string name, string connectionString, params ZnodePath[] ephemerals)
    {
        SessionTicket session = RecordedState.ParseSession(Expected(release, $"{name}.session.txt"));
        await using (CoordinationClient resumed = RecordedState.Connect(connectionString, session))
        {
            Assert.Equal(session.Id, (await resumed.ConnectAsync().AsTask().WaitAsync(Hang.Limit)).Id);
            Assert.Superset(ephemerals.ToHashSet(), (await resumed.GetEphemeralsAsync()).ToHashSet());
        }

        await using CoordinationClient other = RecordedState.Connect(connectionString);
        foreach (ZnodePath ephemeral in ephemerals)
            await other.WaitUntilDeletedAsync(ephemeral).AsTask().WaitAsync(Hang.Limit);
    }

    /// <summary>Replaces the recorded ports and directory in the configuration files of a copy.</summary>
    private sealed partial class Relocation : IDisposable
    {
        private readonly Dictionary<string, ReservedPort> _ports = [];

        public Relocation(string directory)
        {
            IEnumerable<string> files = Directory.GetFiles(directory, "zoo.cfg*", SearchOption.AllDirectories)
                .Concat(Directory.GetFiles(directory, "ensemble.dynamic*", SearchOption.AllDirectories))
                .Concat(Directory.GetFiles(directory, "members.l*", SearchOption.AllDirectories));
            foreach (string file in files)
            {
                string text = Port.Replace(File.ReadAllText(file), recorded => Replacement(recorded.Value));
                File.WriteAllText(file, text.Replace("{directory}", directory.Replace('\\', '/'), StringComparison.Ordinal));
            }
        }

        [GeneratedRegex(@"(?<=^server\..*:)\d+(?=[:;]|$)", RegexOptions.Multiline | RegexOptions.ExplicitCapture, 10_000)]
        private static partial Regex Port { get; }

        public void Dispose()
        {
            foreach (ReservedPort port in _ports.Values)
                port.Dispose();
        }

        private string Replacement(string recorded)
        {
            if (!_ports.TryGetValue(recorded, out ReservedPort? port))
                _ports[recorded] = port = new ReservedPort();
            return $"{port.Port}";
        }
    }
}
