using System.Net;
using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Storage;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;

namespace Coordination.Server.Tests.Configuration;

/// <summary>Tests options that come from <c>IConfiguration</c> or from code instead of <c>zoo.cfg</c>.</summary>
public sealed class HostedOptionsTests : IDisposable
{
    private const string Three = "server.1=a:2888:3888;2181 server.2=b:2888:3888;127.0.0.1:2182 server:3=c:2888:3888:observer";
    private readonly TempDirectory _directory = new("options-");

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void IConfiguration_section_accepts_the_same_setting_names_as_zoo_cfg()
    {
        CoordinationServerOptions options = Read(
            $"{Three} myid=2 TICKTIME=500 initLimit=7 jute:maxbuffer=0x20000 ssl:keyStore:location=/k clientPortAddress=0.0.0.0 reconfigEnabled=True "
            + "standaloneEnabled=False group:1=1:2 weight.2=3 4lw:commands:whitelist=ruok,srvr coordination.ensembleSecretFile=/s");
        EnsembleOptions ensemble = options.Ensemble;

        Assert.Equal((2, 7, 5, false, true), (ensemble.MyId, ensemble.InitLimit, ensemble.SyncLimit, ensemble.StandaloneEnabled, options.ReconfigEnabled));
        Assert.Equal(["a:2888:3888:participant;0.0.0.0:2181", "b:2888:3888:participant;127.0.0.1:2182", "c:2888:3888:observer"], ensemble.Servers.Values.Select(static s => $"{s}"));
        Assert.Equal([1L, 2], ensemble.Groups[1]);
        Assert.Equal(3, ensemble.Weights[2]);
        Assert.Equal((TimeSpan.FromMilliseconds(500), 0x20000, IPAddress.Any), (options.TickTime, options.MaxRequestSize, options.ListenAddress));
        Assert.Equal(("/k", "/s"), (options.Tls.KeyStore.Location, options.Security.EnsembleSecretFile));
        Assert.Equal(["ruok", "srvr"], options.FourLetterWords.Order());
        Assert.Empty(options.Warnings);
        Assert.Contains("no effect", Assert.Single(Read("flushDelay=5").Warnings), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("tickTime=soon", "Coordination:Server:tickTime: tickTime=soon is not allowed; it must be a whole number")]
    [InlineData("tickTimes=5", "Coordination:Server:tickTimes: unknown setting")]
    [InlineData("server:1:name=a", "Coordination:Server:server:1:name: 'a' is not allowed: the valid keys of a member are host, quorumPort")]
    [InlineData("server:1:role=leader", "the role must be participant or observer")]
    [InlineData("server:one=a:1:2", "where N is a number")]
    [InlineData("server:1=a:2888", "Coordination:Server:server:1: 'a:2888' is not allowed: 'a:2888' is not of the form host:quorumPort:electionPort")]
    [InlineData("server.1=a:1:2|b:1:2", "more than one address")]
    [InlineData("myid=-1", "'-1' is not a non-negative integer")]
    [InlineData("authProvider.2=x.Y", "authProvider.2 cannot be used")]
    public void Invalid_IConfiguration_setting_is_refused_with_an_error_that_names_its_key_path(string settings, string expected) =>
        Assert.Contains(expected, Assert.Throws<ServerConfigurationException>(() => Read(settings)).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("myid=4 " + Three, "myid gives this server the id 4, but the member list has no server.4")]
    [InlineData("myid=1 initLimit=0 " + Three, "requires initLimit")]
    [InlineData("myid=1 server.1=a:1:2 server.2=b:1:2:observer", "too few participants")]
    [InlineData("standaloneEnabled=no", "at least one participant")]
    [InlineData("dynamicConfigFile=/d " + Three, "dynamicConfigFile is valid only in a zoo.cfg")]
    [InlineData("myid=1 group.1=1 " + Three, "Server 2 is in no group")]
    public void Invalid_membership_settings_are_refused_with_the_reason(string settings, string expected) =>
        Assert.Contains(expected, Assert.Throws<ServerConfigurationException>(() => Resolve(Read(settings))).Message, StringComparison.Ordinal);

    [Fact]
    public void Ensemble_member_can_be_configured_with_separate_keys_for_its_host_ports_and_role()
    {
        EnsembleOptions ensemble = Read(
            "server:1:host=a server:1:quorumPort=5 server:1:electionPort=6 server:1:role=Observer server:1:clientAddress=c:7 server:2:Host=b").Ensemble;
        Assert.Equal(["a:5:6:observer;c:7", "b:2888:3888:participant"], ensemble.Servers.Values.Select(static server => $"{server}"));
    }

    [Fact]
    public void A_member_without_a_host_is_refused()
    {
        CoordinationServerOptions options = Read(Three + " myid=1");
        options.Ensemble.Servers[2] = new EnsembleMemberOptions();
        string rejection = Assert.Throws<ServerConfigurationException>(() => Resolve(options)).Message;
        Assert.Contains("'server.2=:2888:3888:participant' is not valid", rejection, StringComparison.Ordinal);
    }

    [Fact]
    public void Server_id_is_read_from_the_myid_file_and_a_conflicting_MyId_option_is_refused()
    {
        CoordinationServerOptions options = Read(Three);
        string missing = Assert.Throws<DataDirectoryException>(() => Resolve(options)).Message;
        Assert.Contains($"'{_directory.Combine("myid")}' is missing", missing, StringComparison.Ordinal);

        File.WriteAllText(_directory.Combine("myid"), "2\n");
        Resolve(options);
        Assert.Equal((2, 2182, IPAddress.Loopback), (options.Ensemble.Own!.Id, options.Port, options.ListenAddress));

        options.Ensemble.MyId = 1;
        Assert.Contains("belongs to server 2", Assert.Throws<DataDirectoryException>(() => Resolve(options)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Single_voter_is_standalone_unless_StandaloneEnabled_is_false()
    {
        CoordinationServerOptions options = Read("myid=1 server.1=a:1:2");
        Assert.Contains("only one voter", Assert.Single(Resolve(options)), StringComparison.Ordinal);
        Assert.Null(options.Ensemble.Members);

        options.Ensemble.StandaloneEnabled = false;
        Resolve(options);
        Assert.Single(options.Ensemble.Members!.Members);
    }

    [Fact]
    public void Former_ensemble_member_refuses_to_start_as_standalone_if_no_members_are_configured()
    {
        CoordinationServerOptions options = Read("tickTime=500");
        Assert.Empty(Resolve(options));

        // Apache's container images write a myid file even for a standalone server.
        File.WriteAllText(_directory.Combine("myid"), "1\n");
        Assert.Empty(Resolve(options));

        Directory.CreateDirectory(_directory.Combine("version-2"));
        File.WriteAllText(_directory.Combine("version-2/currentEpoch"), "1");
        Assert.Contains("contains the data of an ensemble member", ErrorOf(options), StringComparison.Ordinal);

        new EnsembleFile(PhysicalDisk.Instance, _directory.Path).KeepCommitted(QuorumConfiguration.Parse("server.1=a:1:2\nversion=100000000"));
        File.Delete(_directory.Combine("myid"));
        Assert.Contains("delete 'myid', 'ensemble.dynamic' and 'ensemble.dynamic.next' in that directory", ErrorOf(options), StringComparison.Ordinal);

        // An operator deletes these files to take the server out of the ensemble on purpose.
        File.Delete(_directory.Combine("ensemble.dynamic"));
        Assert.Empty(Resolve(options));
        Assert.Null(options.Ensemble.Members);

        options.Ensemble.MyId = 1;
        Assert.Contains("myid is 1, but no members are listed", ErrorOf(options), StringComparison.Ordinal);
    }

    [Fact]
    public void Member_list_in_the_data_directory_overrides_the_configured_members_until_its_file_is_deleted()
    {
        CoordinationServerOptions options = Read(Three + " myid=1 reconfigEnabled=yes");
        EnsembleFile file = new(PhysicalDisk.Instance, _directory.Path);
        QuorumConfiguration next = QuorumConfiguration.Parse("server.1=a:2888:3888;2191\nserver.2=b:2888:3888\nserver.5=e:2888:3888\nversion=100000002");
        file.KeepProposed(next);
        Resolve(options);
        Assert.Equal((0, next.Version), (options.Ensemble.Members!.Version, options.Ensemble.Proposed!.Version));

        file.KeepCommitted(next);
        Assert.Null(file.ReadProposed());
        Assert.Contains(Resolve(options), warning => warning.Contains($"version 100000002), stored in '{file.Path}'", StringComparison.Ordinal));
        Assert.Equal((next.ToString(), 2191, null), (options.Ensemble.Members!.ToString(), options.Port, options.Ensemble.Proposed));

        // A removed member still starts, but without a vote.
        file.KeepCommitted(next.WithVersion(next.Version + 1));
        options.Ensemble.MyId = 3;
        Assert.Contains(Resolve(options), static warning => warning.Contains("this server (server.3) was removed", StringComparison.Ordinal));
        Assert.Null(options.Ensemble.Members!.Find(3));

        // An empty member list file makes the configured members override the list stored in the tree. A missing file does not.
        File.Delete(file.Path);
        Assert.Contains(Resolve(options), static warning => warning.Contains("2 voters", StringComparison.Ordinal));
        Assert.Equal((0, false), (options.Ensemble.Members!.Version, options.Ensemble.OverridesStoredList));
        File.WriteAllText(file.Path, "");
        Resolve(options);
        Assert.Equal((0, true), (options.Ensemble.Members!.Version, options.Ensemble.OverridesStoredList));
        file.KeepCommitted(next);
        options.Ensemble.MyId = 1;
        Resolve(options);
        Assert.Equal((next.Version, false), (options.Ensemble.Members!.Version, options.Ensemble.OverridesStoredList));
    }

    /// <summary>Reads options from space-separated <c>key=value</c> pairs.</summary>
    private CoordinationServerOptions Read(string settings)
    {
        IConfiguration configuration = new ConfigurationBuilder()
            .AddInMemoryCollection(settings.Split(' ').Append($"dataDir={_directory.Path}").Select(static setting => setting.Split('=', 2))
                .Select(static parts => new KeyValuePair<string, string?>($"Coordination:Server:{parts[0]}", parts[1])))
            .Build();
        CoordinationServerOptions options = new();
        SectionReader.Read(configuration.GetSection("Coordination:Server"), options);
        options.Validate();
        return options;
    }

    private static string ErrorOf(CoordinationServerOptions options) => Assert.Throws<ServerConfigurationException>(() => Resolve(options)).Message;

    private static IReadOnlyList<string> Resolve(CoordinationServerOptions options) => new EnsembleResolver(options, PhysicalDisk.Instance).Resolve();
}
