using Coordination.Server.Configuration;
using Coordination.Server.Storage;

namespace Coordination.Server.Tests.Configuration;

/// <summary>Tests the <c>ZOO_*</c> environment variables of the official Docker image.</summary>
public sealed class ImageEnvironmentTests : IDisposable
{
    private const string Servers = "ZOO_SERVERS=server.1=a:2888:3888;2181 server.2=0.0.0.0:2888:3888;2182\n server.3=c:2888:3888;2183";

    private readonly ConfigurationFixture _files = new();

    public void Dispose() => _files.Dispose();

    [Fact]
    public void ZOO_variables_configure_a_server_with_the_defaults_of_the_Docker_image()
    {
        ServerConfiguration configuration = Read(
            "ZOO_MAX_CLIENT_CNXNS=7", "ZOO_4LW_COMMANDS_WHITELIST=ruok, mntr", "ZOO_SYNC_LIMIT=", "ZOO_CFG_EXTRA=snapCount=500 maxCnxns=9");
        _files.AssertValues(
            configuration,
            "dataDir={home}/data|dataLogDir={home}/log|tickTime=2000|initLimit=5|syncLimit=2|autopurge.purgeInterval=0|maxClientCnxns=7|"
            + $"4lw.commands.whitelist=mntr,ruok,srvr|snapCount=500|maxCnxns=9|clientPort=2181|clientPortAddress={WildcardAddress.Address}|members=0");
        Assert.Empty(configuration.Warnings);
        Assert.Null(configuration.Options.Security.EnsembleSecretFile);
    }

    [Theory]
    [InlineData(null, "myid=2|clientPort=2182|members=3")]
    [InlineData("3", "myid=3|clientPort=2183|members=3")]
    public void ZOO_SERVERS_configures_an_ensemble_and_an_existing_myid_overrides_ZOO_MY_ID(string? myId, string expected)
    {
        if (myId is not null)
            _files.Write("data/myid", myId);
        ServerConfiguration configuration = Read(Servers, "ZOO_MY_ID=2");
        new EnsembleResolver(configuration.Options, PhysicalDisk.Instance).Resolve();
        _files.AssertValues(configuration, expected);
    }

    [Fact]
    public void Existing_ensemble_secret_file_is_still_used_if_ZOO_variables_configure_the_server()
    {
        _files.Write("data/ensemble.secret", "");
        Assert.EndsWith("ensemble.secret", Read().Options.Security.EnsembleSecretFile, StringComparison.Ordinal);
    }

    [Fact]
    public void Configuration_file_overrides_the_ZOO_variables_but_the_server_id_can_come_from_ZOO_MY_ID()
    {
        const string file = "dataDir={home}/own\ninitLimit=9\nsyncLimit=4\n" + ConfigurationFixture.Members;
        const string expected = "dataDir={home}/own|dataLogDir={home}/own|tickTime=3000|myid=3|clientPort=2181";
        _files.AssertValues(_files.Read(file, Servers, "ZOO_MY_ID=3", "ZOO_TICK_TIME=5", "ZOO_DATA_LOG_DIR=/l"), expected);

        _files.Write("conf/zoo.cfg", file);
        _files.AssertValues(Read(Servers, "ZOO_MY_ID=3", "ZOO_TICK_TIME=5"), expected);
    }

    [Fact]
    public void JVMFLAGS_overrides_the_ZOO_variables() =>
        _files.AssertValues(Read("ZOO_TICK_TIME=500", "ZOO_INIT_LIMIT=8", "JVMFLAGS=-Dzookeeper.tickTime=600"), "tickTime=600|initLimit=8");

    [Fact]
    public void Server_still_listens_on_loopback_if_the_only_ZOO_variables_are_not_server_settings() =>
        _files.AssertValues(_files.Read(null, "ZOO_LOG_DIR=/logs", "ZOO_PORT=tcp://10.0.0.1:2181"), "clientPortAddress=127.0.0.1");

    [Fact]
    public void Configuration_error_message_lists_every_invalid_ZOO_variable()
    {
        string message = Assert.Throws<ServerConfigurationException>(() => Read(
            Servers, "ZOO_MY_ID=two", "ZOO_TICK_TIME=soon", "ZOO_ENABLE_AUTH=yes", "ZOO_CFG_EXTRA=ssl.keyStore.password=a canary")).Message;
        Assert.All(
            ["ZOO_MY_ID", "ZOO_TICK_TIME", "ZOO_ENABLE_AUTH", "ZOO_CFG_EXTRA"],
            name => Assert.Contains($"environment {name}: ", message, StringComparison.Ordinal));
        Assert.DoesNotContain("canary", message, StringComparison.Ordinal);
    }

    [Fact]
    public void Bitnami_TLS_variable_is_refused_even_without_variables_of_the_official_image() => Assert.Contains(
        "ZOO_TLS_CLIENT_ENABLE",
        Assert.Throws<ServerConfigurationException>(() => _files.Read(null, ["ZOO_TLS_CLIENT_ENABLE=true"])).Message,
        StringComparison.Ordinal);

    private ServerConfiguration Read(params string[] variables) =>
        _files.Read(null, ["ZOO_CONF_DIR={home}/conf", "ZOO_DATA_DIR={home}/data", "ZOO_DATA_LOG_DIR={home}/log", .. variables]);
}
