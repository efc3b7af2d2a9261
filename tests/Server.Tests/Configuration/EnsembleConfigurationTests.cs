using System.Collections;
using System.Net;
using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Hosting;
using Coordination.Server.Storage;
using Coordination.Testing;

namespace Coordination.Server.Tests.Configuration;

public sealed class EnsembleConfigurationTests : IDisposable
{
    private const string Three = "server.1=a:2888:3888\nserver.2=b:2888:3888\nserver.3=c:2888:3888\n";
    private const string Limits = "initLimit=10\nsyncLimit=5\n";
    private readonly TempDirectory _directory = new("ensemble-");

    public EnsembleConfigurationTests() => File.WriteAllText(_directory.Combine("myid"), "2\n");

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void Typical_ensemble_file_is_parsed()
    {
        ServerConfiguration configuration = Read(
            Limits + Three + "server.4=d:2888:3888:observer\nelectionAlg=3\ncnxTimeout=700\nquorumCnxnTimeoutMs=900\nelectionPortBindRetry=0\n"
            + "tcpKeepAlive=true\nquorumListenOnAllIPs=true\nleaderServes=no\nconnectToLearnerMasterLimit=7\nleader.maxTimeToWaitForEpoch=800\n"
            + "fastleader.minNotificationInterval=20\nfastleader.maxNotificationInterval=2000\n");
        EnsembleOptions ensemble = configuration.Options.Ensemble;
        Assert.Empty(configuration.Warnings);
        Assert.Equal((2, 10, 5, 7), (ensemble.MyId, ensemble.InitLimit, ensemble.SyncLimit, ensemble.ConnectLimit));
        Assert.Equal(4, ensemble.Members!.Members.Count);
        Assert.Equal(QuorumRole.Observer, ensemble.Members.Find(4)!.Role);
        Assert.Equal((0, true, true, false), (
            ensemble.ElectionBindAttempts, ensemble.ElectionKeepAlive, ensemble.ListenOnAllAddresses, ensemble.LeaderServes));
        Assert.Equal([700, 900, 800, 20, 2000], new[]
        {
            ensemble.ElectionConnectTimeout, ensemble.ElectionHandshakeTimeout, ensemble.MaxTimeToWaitForEpoch, ensemble.MinNotificationInterval,
            ensemble.MaxNotificationInterval,
        }.Select(static time => (int)time!.Value.TotalMilliseconds));
    }

    [Fact]
    public void Groups_and_weights_are_read_with_the_members()
    {
        QuorumConfiguration members = Read(Limits + Three + "group.1=1:2\ngroup.2=3\nweight.2=0\n").Options.Ensemble.Members!;
        Assert.Equal((2, 0, 1), (members.Groups.Count, members.WeightOf(2), members.WeightOf(3)));
    }

    [Theory]
    [InlineData("")]
    [InlineData("initLimit=10\nsyncLimit=5\n")]
    public void Server_without_members_is_standalone(string lines) => Assert.Null(Read(lines).Options.Ensemble.Members);

    [Fact]
    public void Single_voter_is_standalone_unless_standaloneEnabled_is_false()
    {
        ServerConfiguration alone = Read("server.2=b:2888:3888\n");
        Assert.Null(alone.Options.Ensemble.Members);
        Assert.Contains("only one voter", Assert.Single(alone.Warnings), StringComparison.Ordinal);

        EnsembleOptions member = Read(Limits + "standaloneEnabled=false\nserver.2=b:2888:3888\n").Options.Ensemble;
        Assert.Equal(2, Assert.Single(member.Members!.Members).Id);
    }

    [Theory]
    [InlineData("zoo.dynamic", 0)]
    [InlineData("zoo.cfg.dynamic.100000a", 0x100000a)]
    public void Dynamic_configuration_file_supplies_the_members_and_its_name_supplies_the_version(string name, long version)
    {
        string path = _directory.Combine(name);
        File.WriteAllText(path, Three.Trim());
        QuorumConfiguration members = Read($"{Limits}dynamicConfigFile={ConfigurationFixture.Escape(path)}\n").Options.Ensemble.Members!;
        Assert.Equal((3, version), (members.Members.Count, members.Version));
    }

    [Theory]
    [InlineData("server.1=a:1:2\nversion=5", ":2: version is not allowed in this file")]
    [InlineData("tickTime=5", ":1: tickTime is not allowed in this file")]
    [InlineData("server.1=a:1", ":1: ")]
    [InlineData("", ": the file lists no members")]
    public void Dynamic_file_with_anything_but_valid_members_is_refused(string text, string expected)
    {
        string path = _directory.Combine("zoo.dynamic");
        File.WriteAllText(path, text);
        Refuses($"{Limits}dynamicConfigFile={ConfigurationFixture.Escape(path)}\n", $"{path}{expected}");
    }

    [Fact]
    public void Joining_server_starts_although_it_is_not_in_the_committed_member_list()
    {
        string committed = _directory.Combine("zoo.cfg.dynamic.100000005");
        File.WriteAllText(committed, "server.1=a:2888:3888\nserver.3=c:2888:3888\n");
        string lines = $"{Limits}reconfigEnabled=true\ndynamicConfigFile={ConfigurationFixture.Escape(committed)}\n";
        Refuses(lines, "the member list has no server.2");

        File.WriteAllText(_directory.Combine("zoo.cfg.dynamic.next"), $"{Three}version=100000007");
        EnsembleOptions ensemble = Read(lines).Options.Ensemble;
        Assert.Equal((2, 0x100000005), (ensemble.Own!.Id, ensemble.Members!.Version));

        // Even if zoo.cfg lists the members, the server finds the previous member list, whose quorum must approve the change.
        ensemble = Read($"{Limits}reconfigEnabled=true\n{Three}").Options.Ensemble;
        Assert.Equal((0, 0x100000005), (ensemble.Members!.Version, ensemble.Replaced!.Version));
    }

    [Fact]
    public void Dynamic_file_must_exist_and_cannot_be_combined_with_members_in_zoo_cfg()
    {
        Refuses($"{Limits}{Three}dynamicConfigFile=/d\n", "server.1 must be in the file that dynamicConfigFile names");
        Refuses(Limits + "dynamicConfigFile=/nowhere/at/all\n", "cannot read '/nowhere/at/all'");
    }

    [Theory]
    [InlineData("server.2=0.0.0.0:2888:3888", true, true)]
    [InlineData("server.2=[::]:2888:3888", true, true)]
    [InlineData("server.2=0.0.0.0:2888:3888", false, false)]
    [InlineData("server.2=b:2888:3888", true, false)]
    public void Wildcard_address_in_the_local_server_line_causes_a_warning_if_reconfiguration_is_enabled(
        string own, bool reconfigures, bool isNamed)
    {
        ServerConfiguration read = Read($"{Limits}reconfigEnabled={reconfigures}\nserver.1=a:2888:3888\n{own}\nserver.3=c:2888:3888\n");
        Assert.Equal(isNamed, read.Warnings.Any(static warning => warning.Contains("quorumListenOnAllIPs=true", StringComparison.Ordinal)));
    }

    [Fact]
    public void Configuration_file_is_refused_if_the_data_directory_holds_a_newer_member_list()
    {
        EnsembleFile kept = new(PhysicalDisk.Instance, _directory.Path);
        kept.KeepCommitted(QuorumConfiguration.Parse($"{Three}server.4=d:2888:3888\nversion=100000005"));
        Refuses(Limits + Three, $"the member list in '{kept.Path}' (version 100000005) is newer");
        Refuses("", "is newer");

        // The same list and a newer list are accepted, and so is any list after the stored one is deleted.
        Assert.Equal(4, Read($"{Limits}{Three}server.4=d:2888:3888\n").Options.Ensemble.Members!.Members.Count);
        string newer = _directory.Combine("zoo.cfg.dynamic.100000006");
        File.WriteAllText(newer, Three);
        Assert.Equal(3, Read($"{Limits}dynamicConfigFile={ConfigurationFixture.Escape(newer)}\n").Options.Ensemble.Members!.Members.Count);
        File.Delete(kept.Path);
        Assert.Equal(3, Read(Limits + Three).Options.Ensemble.Members!.Members.Count);
    }

    [Theory]
    [InlineData("syncLimit=5\n" + Three, "requires initLimit")]
    [InlineData("initLimit=5\n" + Three, "requires syncLimit")]
    [InlineData(Limits + "server.1=a:1:2\nserver.3=c:1:2\nserver.5=c:1:3\n", "the member list has no server.2")]
    [InlineData(Limits + "server.4=a:2888\n" + Three, ":4: ")]
    [InlineData(Limits + "server.1=a:1:1\nserver.2=b:1:2\n", ":4: ")]
    [InlineData(Limits + "group.1=1:9\n" + Three, "")]
    [InlineData(Limits + "server.2=b:1:2\nserver.4=d:1:2:observer\n", "too few participants")]
    [InlineData(Limits + "standaloneEnabled=false\n", "at least one participant")]
    [InlineData(Limits + Three + "electionAlg=0\n", "electionAlg=0 is not allowed; it must be 3")]
    [InlineData(Limits + Three + "peerType=leader\n", "must be participant or observer")]
    public void Invalid_ensemble_settings_are_refused_with_the_reason(string lines, string expected) => Refuses(lines, expected);

    [Theory]
    [InlineData(null, "myid")]
    [InlineData("two", "must be this member's id, not 'two'")]
    [InlineData("300", "the maximum is 254")]
    public void Missing_or_invalid_myid_is_refused(string? text, string expected)
    {
        if (text is null)
            File.Delete(_directory.Combine("myid"));
        else
            File.WriteAllText(_directory.Combine("myid"), text);
        Refuses(Limits + Three + "server.300=d:1:2\nextendedTypesEnabled=true\n", expected);
    }

    [Theory]
    [InlineData("peerType=observer\n" + Three, "the member list says Participant")]
    [InlineData("server.1=a:1:2\nserver.2=b:1:2\n", "cannot tolerate a server failure")]
    [InlineData(Three + "server.4=a:1:2\n", "4 voters tolerate no more failures than 3")]
    public void Member_list_causes_a_warning_if_it_contradicts_peerType_or_has_an_even_number_of_voters(string lines, string expected) =>
        Assert.Contains(expected, Assert.Single(Read(Limits + lines).Warnings), StringComparison.Ordinal);

    [Fact]
    public void Client_host_name_in_a_server_line_need_not_resolve_when_the_configuration_is_read()
    {
        CoordinationServerOptions options = Read(Limits + "server.1=a:1:2\nserver.2=b:1:2;no..such.host:2777\nserver.3=c:1:2\n").Options;
        Assert.Equal((2777, "no..such.host"), (options.Port, options.ListenHost));
    }

    [Fact]
    public void Server_that_stopped_while_it_was_joining_starts_but_a_removed_one_does_not()
    {
        const string first = "server.1=a:2888:3888\n";
        const string placeholder = "server.1000002=b:1:2:observer\n";
        string current = _directory.Combine("zoo.cfg.dynamic.100000006");
        string lines = $"{Limits}reconfigEnabled=true\nstandaloneEnabled=false\ndynamicConfigFile={ConfigurationFixture.Escape(current)}\n";
        File.WriteAllText(_directory.Combine("zoo.cfg.dynamic.100000005"), $"{first}{placeholder}server.2=b:2888:3888:observer\n");
        File.WriteAllText(current, first + placeholder);

        EnsembleOptions ensemble = Read(lines).Options.Ensemble;

        Assert.Equal(QuorumMember.Parse(2, "b:2888:3888"), ensemble.Own);
        Assert.False(ensemble.Members!.IsParticipant(2));
        File.WriteAllText(current, first);
        Refuses(lines, "its original zoo.cfg");
    }

    [Fact]
    public void Client_address_in_the_server_line_is_used_but_is_refused_if_it_contradicts_zoo_cfg()
    {
        const string list = "server.1=a:1:2\nserver.2=b:1:2:participant;127.0.0.1:2777\nserver.3=c:1:2\n";
        CoordinationServerOptions options = Read(Limits + list).Options;
        Assert.Equal((2777, IPAddress.Loopback), (options.Port, options.ListenAddress));
        Assert.Equal(2777, Read(Limits + "clientPort=2777\n" + list).Options.Port);
        Refuses(Limits + "clientPort=2778\n" + list, "clientPort is 2778");
        Refuses(Limits + "clientPort=2777\nclientPortAddress=127.0.0.2\n" + list, "clientPortAddress is 127.0.0.2");
    }

    [Fact]
    public async Task Member_with_a_non_local_address_fails_to_start_and_names_its_server_line()
    {
        CoordinationServerOptions options = Read($"{Limits}clientPort=0\n{Three.Replace("=b:", "=192.0.2.1:", StringComparison.Ordinal)}").Options;
        ServerConfigurationException rejection = await Assert.ThrowsAsync<ServerConfigurationException>(
            () => ServerHost.StartAsync(options, new ServerEnvironment(), TestContext.Current.CancellationToken));
        Assert.Contains("this server (server.2)", rejection.Message, StringComparison.Ordinal);

        // The failed start must have released the directory and the ports.
        options.Ensemble.Members = null;
        await File.WriteAllTextAsync(_directory.Combine("lead-alone"), "");
        await using ServerHost alone = await ServerHost.StartAsync(options, new ServerEnvironment(), TestContext.Current.CancellationToken);
    }

    private ServerConfiguration Read(string lines)
    {
        string file = _directory.Combine("zoo.cfg");
        File.WriteAllText(file, $"dataDir={ConfigurationFixture.Escape(_directory.Path)}\n{lines}");
        return ServerConfiguration.Read(file, [], new Hashtable());
    }

    private void Refuses(string lines, string expected)
    {
        ServerConfigurationException rejection = Assert.Throws<ServerConfigurationException>(() => Read(lines));
        Assert.Contains(expected, rejection.Message, StringComparison.Ordinal);
        Assert.Contains(_directory.Path, rejection.Message, StringComparison.Ordinal);
    }
}
