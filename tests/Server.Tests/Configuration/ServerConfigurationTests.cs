using System.Collections;
using System.Net;
using Coordination.Server.Configuration;
using Coordination.Testing;

namespace Coordination.Server.Tests.Configuration;

public sealed class ServerConfigurationTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void Server_without_zoo_cfg_listens_on_loopback_and_uses_the_default_data_directory()
    {
        CoordinationServerOptions options = ServerConfiguration.Read(null, [], new Hashtable()).Options;
        Assert.Equal(IPAddress.Loopback, options.ListenAddress);
        Assert.Equal(2181, options.Port);
        Assert.Equal("./data", options.DataDirectory);
        Assert.Equal(0, options.MaxConnectionsPerAddress);
        Assert.Contains("mntr", options.FourLetterWords);
    }

    [Fact]
    public void Ensemble_secret_is_generated_only_if_there_is_no_zoo_cfg_and_no_configured_secret()
    {
        Assert.Equal((Path.Combine("/e", "ensemble.secret"), true), SecretOf(ServerConfiguration.Read(null, ["-DdataDir=/e"], new Hashtable())));
        Assert.Equal(("/s", false), SecretOf(ServerConfiguration.Read(null, ["-Dcoordination.ensembleSecretFile=/s"], new Hashtable())));
        Assert.Null(SecretOf(Read("dataDir=/d\n")).File);

        static (string? File, bool IsGenerated) SecretOf(ServerConfiguration configuration) =>
            (configuration.Options.Security.EnsembleSecretFile, configuration.Options.Security.CreateEnsembleSecret);
    }

    [Fact]
    public void Apache_defaults_apply_if_there_is_a_configuration_file()
    {
        CoordinationServerOptions options = Read("dataDir=/d\n").Options;
        Assert.Equal(IPAddress.IPv6Any, options.ListenAddress);
        Assert.Equal(60, options.MaxConnectionsPerAddress);
        Assert.Equal(["srvr"], options.FourLetterWords);
        Assert.Equal(TimeSpan.FromSeconds(6), options.EffectiveMinSessionTimeout);
        Assert.Equal(TimeSpan.FromSeconds(60), options.EffectiveMaxSessionTimeout);
        Assert.True(options.PurgeOldFiles);
        Assert.Null(options.DiskReserve);
    }

    [Fact]
    public void IPv4_address_is_preferred_among_resolved_addresses()
    {
        IPAddress first = IPAddress.Parse("192.0.2.1");
        Assert.Equal(first, ClientSettings.Preferred([IPAddress.IPv6Loopback, first, IPAddress.Loopback]));
        Assert.Equal(IPAddress.IPv6Loopback, ClientSettings.Preferred([IPAddress.IPv6Loopback]));
        Assert.Null(ClientSettings.Preferred([]));
    }

    /// <summary>The second setting name comes from an Apache change that is not released yet.</summary>
    [Theory]
    [InlineData("coordination.maxEphemeralBytesPerSession")]
    [InlineData("ephemeralNodes.total.byte.limit")]
    public void Ephemeral_byte_limit_is_accepted_under_both_of_its_setting_names(string key)
    {
        ServerConfiguration configuration = Read($"dataDir=/d\n{key}=2048\n");
        Assert.Equal(2048, configuration.Options.MaxEphemeralBytes);
        Assert.Empty(configuration.Warnings);
    }

    [Fact]
    public void Typical_zoo_cfg_is_parsed()
    {
        ServerConfiguration configuration = Read("""
            # The number of milliseconds of each tick
            tickTime=2000
            observer.sync=10
            dataDir = /var/lib/zookeeper
            dataLogDir:/var/log/zookeeper
            clientPort 2182
            clientPortAddress=127.0.0.1
            maxClientCnxns=0
            zookeeper.snapCount=5000
            jute.maxbuffer=0x3fffff
            4lw.commands.whitelist=ruok, stat
            autopurge.purgeInterval=0
            autopurge.snapRetainCount=5
            forceSync=no
            preAllocSize=64
            made.up=1

            """);
        CoordinationServerOptions options = configuration.Options;
        Assert.Equal(TimeSpan.FromSeconds(2), options.TickTime);
        Assert.Equal("/var/lib/zookeeper", options.DataDirectory);
        Assert.Equal("/var/log/zookeeper", options.DataLogDirectory);
        Assert.Equal(2182, options.Port);
        Assert.Equal(5000, options.SnapshotEvery);
        Assert.Equal(0x3fffff, options.MaxRequestSize);
        Assert.Equal(["ruok", "srvr", "stat"], options.FourLetterWords.Order());
        Assert.False(options.PurgeOldFiles);
        Assert.Equal(5, options.SnapshotsToKeep);
        Assert.False(options.ForceSync);
        Assert.Equal(65536, options.LogPreallocation);
        Assert.Collection(
            configuration.Warnings,
            warning => Assert.Contains("zoo.cfg:3: 'observer.sync' has no effect: it tunes internals", warning, StringComparison.Ordinal),
            warning => Assert.Contains("zoo.cfg:16: the key 'made.up' is unknown", warning, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("clientPort=70000", ":2: clientPort=70000 is not allowed; it must be a whole number from 0 to 65535")]
    [InlineData("tickTime=soon", ":2: tickTime=soon is not allowed; it must be a whole number from 1 to 3600000")]
    [InlineData("autopurge.purgeInterval=1w", ":2: autopurge.purgeInterval=1w is not allowed; it must be a whole number from 0 to 2147483647, optionally")]
    [InlineData("server.1=a:2888", ":2: ")]
    [InlineData("zookeeper.server.1=a:2888:3888", ":2: zookeeper.server.1 cannot be used: ensemble members must be listed")]
    [InlineData("secureClientPort=2281", "zoo.cfg: Invalid server configuration: TLS requires a certificate")]
    [InlineData("authProvider.1=x.Y", ":2: authProvider.1=x.Y is not allowed; it must be org.apache.zookeeper.server.auth.SASL")]
    [InlineData("sessionRequireClientSASLAuth=true", "sessionRequireClientSASLAuth requires authProvider.1")]
    [InlineData("minSessionTimeout=90000", "zoo.cfg: Invalid server configuration: minSessionTimeout (90000 ms) must not exceed maxSessionTimeout (60000 ms)")]
    public void Invalid_setting_prevents_the_start_with_an_error_that_gives_its_file_line_and_allowed_range(string line, string expected)
    {
        ServerConfigurationException rejection = Assert.Throws<ServerConfigurationException>(() => Read($"dataDir=/d\n{line}\n"));
        Assert.Contains(expected, rejection.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("1", true)]
    [InlineData("1d", true)]
    [InlineData("500MS", true)]
    [InlineData("0h", false)]
    public void Purge_interval_accepts_a_time_unit_suffix(string interval, bool purges) =>
        Assert.Equal(purges, Read($"dataDir=/d\nautopurge.purgeInterval={interval}\n").Options.PurgeOldFiles);

    [Theory]
    [InlineData("audit.enable=false")]
    [InlineData("sslQuorum=false")]
    [InlineData("skipACL=no")]
    public void Disabling_an_optional_feature_causes_no_warning(string line) => Assert.Empty(Read($"dataDir=/d\n{line}\n").Warnings);

    [Fact]
    public void Command_line_overrides_the_environment_which_overrides_the_file()
    {
        Hashtable environment = new()
        {
            ["ZOOKEEPER_TICKTIME"] = "200",
            ["ZOOKEEPER_JUTE_MAXBUFFER"] = "5000",
            ["ZOOKEEPER_PORT"] = "tcp://10.0.0.1:2181",
            ["SERVER_JVMFLAGS"] = "-Xmx1g -Dzookeeper.snapCount=77 -Dzookeeper.made.up=1",
        };
        ServerConfiguration configuration = Read("dataDir=/d\ntickTime=100\nsnapCount=9\n", ["-Djute.maxbuffer=6000"], environment);
        Assert.Equal(TimeSpan.FromMilliseconds(200), configuration.Options.TickTime);
        Assert.Equal(6000, configuration.Options.MaxRequestSize);
        Assert.Equal(77, configuration.Options.SnapshotEvery);
        Assert.Contains("zookeeper.made.up", Assert.Single(configuration.Warnings), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("JVMFLAGS")]
    [InlineData("SERVER_JVMFLAGS")]
    public void JVM_flags_in_an_environment_variable_may_be_separated_by_any_white_space(string variable)
    {
        Hashtable environment = new() { [variable] = "-Xmx1g\n-Dzookeeper.snapCount=77\t-Djute.maxbuffer=6000\r\n  -Dzookeeper.tickTime=200\n" };
        CoordinationServerOptions options = Read("dataDir=/d\n", null, environment).Options;
        Assert.Equal((77, 6000, TimeSpan.FromMilliseconds(200)), (options.SnapshotEvery, options.MaxRequestSize, options.TickTime));
    }

    [Theory]
    [InlineData("ZOOKEEPER_SERVER_1", "a:2888:3888")]
    [InlineData("ZOOKEEPER_AUTHPROVIDER_7", "x.Y")]
    public void Environment_variable_with_an_unusable_setting_prevents_the_start(string name, string value)
    {
        Hashtable environment = new() { [name] = value };
        ServerConfigurationException rejection = Assert.Throws<ServerConfigurationException>(() => Read("dataDir=/d\n", null, environment));
        Assert.StartsWith($"environment {name}: this setting cannot be used: ", rejection.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("ZOOKEEPER_SERVER_SERVICE_HOST", "10.0.0.1")]
    [InlineData("ZOOKEEPER_PORT", "tcp://10.0.0.1:2181")]
    [InlineData("ZOOKEEPER_SSL_SERVICE_PORT_CLIENT", "2281")]
    [InlineData("ZOOKEEPER_SSL_PORT_2281_TCP_PROTO", "tcp")]
    [InlineData("ZOOKEEPER_ADMIN_PORT", "tcp://10.0.0.1:8080")]
    [InlineData("ZOOKEEPER_AUDIT_ENABLE", "false")]
    [InlineData("ZOOKEEPER_FLUSHDELAY", "0")]
    public void Environment_variable_causes_no_warning_if_a_container_platform_set_it_or_it_has_the_default_value(string name, string value) =>
        Assert.Empty(Read("dataDir=/d\n", null, new Hashtable { [name] = value }).Warnings);

    [Theory]
    [InlineData("ZOOKEEPER_FLUSHDELAY", "20", "this setting has no effect: writes that arrive during one fsync form the next batch")]
    public void Environment_variable_without_effect_causes_a_warning(string name, string value, string expected) =>
        Assert.StartsWith(
            $"environment {name}: {expected}", Assert.Single(Read("dataDir=/d\n", null, new Hashtable { [name] = value }).Warnings), StringComparison.Ordinal);

    [Fact]
    public void Misspelled_command_line_property_causes_a_warning_but_a_JVM_property_does_not()
    {
        Hashtable environment = new() { ["JVMFLAGS"] = "-Djava.net.preferIPv4Stack=true" };
        ServerConfiguration configuration = Read("dataDir=/d\n", ["-DtickTme=5", "-DskipACL"], environment);
        Assert.Equal(
            ["command line: the property 'tickTme' is unknown and ignored", "command line: '-DskipACL' has no value and is ignored"], configuration.Warnings);
    }

    [Fact]
    public void Data_directory_must_be_set_somewhere_if_there_is_a_configuration_file()
    {
        Assert.Equal("/d", Read("zookeeper.dataDir=/d\n").Options.DataDirectory);
        Assert.Equal("/e", Read("tickTime=100\n", ["-DdataDir=/e"]).Options.DataDirectory);
        Assert.Equal("/f", Read("tickTime=100\n", null, new Hashtable { ["ZOOKEEPER_DATADIR"] = "/f" }).Options.DataDirectory);
        Assert.Contains("dataDir is missing", Assert.Throws<ServerConfigurationException>(() => Read("tickTime=100\n")).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("flushDelay=20", "'flushDelay' has no effect: writes that arrive during one fsync form the next batch")]
    [InlineData("snapshot.compression.method=gz", "'snapshot.compression.method' has no effect: snapshots are always written uncompressed")]
    [InlineData("zookeeper.nio.numWorkerThreads=8", "'zookeeper.nio.numWorkerThreads' has no effect: this server has no such thread pools")]
    public void Ignored_setting_causes_a_warning_that_says_what_the_server_does_instead(string line, string expected) =>
        Assert.Contains(expected, Assert.Single(Read($"dataDir=/d\n{line}\n").Warnings), StringComparison.Ordinal);

    [Theory]
    [InlineData("admin.enableServer=false")]
    [InlineData("flushDelay=0")]
    [InlineData("serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory")]
    public void Ignored_setting_causes_no_warning_if_the_server_already_behaves_as_it_requests(string line) =>
        Assert.Empty(Read($"dataDir=/d\n{line}\n").Warnings);

    [Fact]
    public void Options_set_in_code_are_validated_against_the_same_ranges_as_zoo_cfg_settings()
    {
        CoordinationServerOptions options = new() { TickTime = TimeSpan.FromHours(2) };
        ServerConfigurationException rejection = Assert.Throws<ServerConfigurationException>(options.Validate);
        Assert.Contains("tickTime is 7200000 but must be a whole number from 1 to 3600000", rejection.Message, StringComparison.Ordinal);
    }

    private ServerConfiguration Read(string text, string[]? arguments = null, IDictionary? environment = null)
    {
        string file = _directory.Combine("zoo.cfg");
        File.WriteAllText(file, text);
        return ServerConfiguration.Read(file, arguments ?? [], environment ?? new Hashtable());
    }
}
