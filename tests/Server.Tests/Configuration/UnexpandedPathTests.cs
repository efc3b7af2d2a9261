using Coordination.Server.Configuration;

namespace Coordination.Server.Tests.Configuration;

public sealed class UnexpandedPathTests : IDisposable
{
    private readonly ConfigurationFixture _files = new();

    public void Dispose() => _files.Dispose();

    [Theory]
    [InlineData("dataDir=${DATA_HOME}/zk", "${DATA_HOME}")]
    [InlineData("dataDir=\"$HOME/zk\" # data", "$HOME")]
    [InlineData("dataDir=/var/$(POD_NAME)", "$(POD_NAME)")]
    [InlineData("dataDir=%APPDATA%/zk", "%APPDATA%")]
    [InlineData("dataDir=%ProgramFiles(x86)%/zk", "%ProgramFiles(x86)%")]
    [InlineData("dataDir={{ data_dir }}/zk", "{{ data_dir }}")]
    [InlineData("dataDir=~/zk", "~")]
    [InlineData("dataLogDir=~zk/logs", "~")]
    [InlineData("dynamicConfigFile=$CONF/members", "$CONF")]
    [InlineData("java.security.auth.login.config=~/jaas.conf", "~")]
    [InlineData("coordination.ensembleSecretFile=${SECRETS}/zk", "${SECRETS}")]
    public void Path_with_an_unexpanded_variable_is_refused(string line, string variable) => Assert.Single(
        _files.ErrorOf($"dataDir=/d\n{line}\n").Split('\n'),
        problem => problem.Contains($"{line.Split('=')[0]} contains '{variable}', which the server does not expand", StringComparison.Ordinal));

    [Fact]
    public void Unexpanded_variable_is_also_refused_in_a_path_set_by_the_environment_or_in_code()
    {
        Assert.Contains("does not expand", _files.ErrorOf(null, "ZOO_DATA_DIR=$DATA/zk"), StringComparison.Ordinal);
        CoordinationServerOptions options = new() { DataDirectory = "~/zk" };
        Assert.Contains("does not expand", Assert.Throws<ServerConfigurationException>(options.Validate).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("dataDir", "version-2/snapshot.0")]
    [InlineData("dataDir", "myid")]
    [InlineData("dataLogDir", "version-2/log.1")]
    [InlineData("dataLogDir", "coordination.lock")]
    public void Directory_with_an_unexpanded_variable_in_its_name_is_used_with_a_warning_if_it_holds_data(string key, string file)
    {
        _files.Write($"${{DATA}}/{file}", "1");
        ServerConfiguration configuration = _files.Read($"dataDir=/d\n{key}={{home}}/${{DATA}}\n");
        _files.AssertValues(configuration, $"{key}={{home}}/${{DATA}}");
        Assert.Contains("'${DATA}', which the server does not expand", Assert.Single(configuration.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public void Unexpanded_variable_in_the_trust_store_path_causes_only_a_warning() => Assert.Contains(
        "does not expand", Assert.Single(_files.Read("dataDir=/d\nssl.trustStore.location=$CERTS/trust.jks\n").Warnings), StringComparison.Ordinal);

    [Theory]
    [InlineData("dataDir=//host/c$/zk", "")]
    [InlineData("dataDir=C:/PROGRA~1/zk", "")]
    [InlineData("dataDir=/disk/50%/a%20b%20c", "")]
    [InlineData("dataDir=${DATA}", "ZOOKEEPER_DATADIR=/d")]
    public void Path_that_only_resembles_a_variable_or_is_overridden_causes_no_unexpanded_variable_warning(string line, string variable) =>
        Assert.Empty(_files.Read($"{line}\n", variable.Length > 0 ? [variable] : []).Warnings);
}
