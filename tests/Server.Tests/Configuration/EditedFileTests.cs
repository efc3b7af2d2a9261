using System.Collections;
using System.Text;
using Coordination.Server.Configuration;
using Coordination.Server.Storage;

namespace Coordination.Server.Tests.Configuration;

/// <summary>Configuration files with the comments, quotes and encodings that manual editing and Windows tools produce.</summary>
public sealed class EditedFileTests : IDisposable
{
    private readonly ConfigurationFixture _files = new();

    public void Dispose() => _files.Dispose();

    [Theory]
    [InlineData("utf-8", true, "\r\n")]
    [InlineData("utf-8", false, "\r")]
    [InlineData("utf-16", true, "\r\n")]
    [InlineData("utf-16BE", true, "\n")]
    [InlineData("utf-32", true, "\r\n")]
    [InlineData("utf-8", false, " \r\n\u00a0")]
    public void Configuration_files_are_read_as_UTF8_or_by_their_byte_order_mark(string name, bool hasMark, string lineBreak)
    {
        var encoding = Encoding.GetEncoding(name);
        _files.Write("data/myid", "2\n", Save);
        _files.Write("members", ConfigurationFixture.Members, Save);
        _files.Write("jaas", "Server {\n org.apache.zookeeper.server.auth.DigestLoginModule required\n user_app=\"p\u00e4ss\";\n};\n", Save);
        string file = _files.Write(
            "zoo.cfg",
            "dataDir={home}/data\n# f\u00fcr alle\ninitLimit=9\nsyncLimit=4\ndynamicConfigFile={home}/members\n"
            + "java.security.auth.login.config={home}/jaas\n",
            Save);

        ServerConfiguration configuration = ServerConfiguration.Read(file, [], new Hashtable());

        _files.AssertValues(configuration, "dataDir={home}/data|syncLimit=4|myid=2|members=3");
        Assert.Empty(configuration.Warnings);
        Assert.Equal("p\u00e4ss", configuration.Options.Security.ReadJaas()!.Section("Server")[0]["user_app"]);

        // A reconfiguration rewrites the file.
        new DynamicConfigurationFiles(PhysicalDisk.Instance, file).SaveCommitted(configuration.Options.Ensemble.Members!, dropsClientPort: false);
        _files.AssertValues(ServerConfiguration.Read(file, [], new Hashtable()), "dataDir={home}/data|syncLimit=4|members=3");

        byte[] Save(string text) => [.. hasMark ? encoding.GetPreamble() : [], .. encoding.GetBytes(text.ReplaceLineEndings(lineBreak))];
    }

    [Theory]
    [InlineData("dataDir={home}/caf\u00e9")]
    [InlineData("dataLogDir={home}/caf\u00e9/log")]
    [InlineData("dataDir={home}/x # f\u00fcr alle")]
    [InlineData("ssl.keyStore.password=canary #\u00e4")]
    [InlineData("\u00a0skipACL=no")]
    [InlineData("server.1=z\u00fcrich:2888:3888")]
    public void Setting_in_ISO_8859_1_is_refused_with_its_line(string line)
    {
        _files.Write("x # f\u00fcr alle/version-2/snapshot.0", "");
        string file = _files.Write("zoo.cfg", $"# f\u00fcr alle\ndataDir=/d\n{line}\n", Encoding.Latin1.GetBytes);

        string error = Assert.Throws<ServerConfigurationException>(() => ServerConfiguration.Read(file, [], new Hashtable())).Message;

        Assert.Matches(@"zoo\.cfg:3: .*not UTF-8.*iconv", error);
        Assert.DoesNotContain("canary", error, StringComparison.Ordinal);
    }

    [Fact]
    public void Comments_in_ISO_8859_1_pass_also_after_a_reconfiguration()
    {
        _files.Write("data/myid", "2 # Z\u00fcrich\n", Encoding.Latin1.GetBytes);
        string text = $"# Z\n! Z\ndataDir={{home}}/data\ninitLimit=9\nsyncLimit=4\n{ConfigurationFixture.Members}";
        string file = _files.Write("zoo.cfg", text.Replace("\n", " # f\u00fcr alle\n", StringComparison.Ordinal), Encoding.Latin1.GetBytes);

        ServerConfiguration configuration = ServerConfiguration.Read(file, [], new Hashtable());
        new DynamicConfigurationFiles(PhysicalDisk.Instance, file).SaveCommitted(configuration.Options.Ensemble.Members!, dropsClientPort: false);

        _files.AssertValues(configuration, "dataDir={home}/data|syncLimit=4|myid=2|members=3");
        _files.AssertValues(ServerConfiguration.Read(file, [], new Hashtable()), "dataDir={home}/data|syncLimit=4|myid=2|members=3");
    }

    [Theory]
    [InlineData("utf-16")]
    [InlineData("utf-16BE")]
    public void UTF16_without_a_byte_order_mark_is_refused_even_if_the_environment_names_the_dataDir(string name)
    {
        string file = _files.Write("zoo.cfg", "# secure\nsecureClientPort=2281\n", Encoding.GetEncoding(name).GetBytes);

        ServerConfigurationException refusal = Assert.Throws<ServerConfigurationException>(
            () => ServerConfiguration.Read(file, [], new Hashtable { ["ZOOKEEPER_DATADIR"] = "/d" }));

        Assert.Contains("byte order mark", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Jaas_password_in_ISO_8859_1_is_refused_with_its_line_but_a_comment_passes()
    {
        string file = _files.Write(
            "jaas", "// f\u00fcr alle\nA { m required user_a=\"a\"; };\nB { m required\n user_b=\"p\u00e4ss\"; };", Encoding.Latin1.GetBytes);

        var jaas = JaasConfiguration.Load(file);

        Assert.Equal("a", jaas.Section("A")[0]["user_a"]);
        Assert.Matches("jaas:4: .*not UTF-8", Assert.Throws<ServerConfigurationException>(() => jaas.Section("B")).Message);
    }

    [Theory]
    [InlineData("dataDir={home}/x # on the fast disk", "dataDir={home}/x")]
    [InlineData("dataDir={home}/x\t; on the fast disk", "dataDir={home}/x")]
    [InlineData("dataDir=\"{home}/x\"", "dataDir={home}/x")]
    [InlineData("dataLogDir='{home}/y' # logs", "dataLogDir={home}/y")]
    [InlineData(@"dataLogDir=C:\zk\new", @"dataLogDir=C:\zk\new")]
    [InlineData("tickTime=2500 # ms", "tickTime=2500")]
    [InlineData("snapCount=5000 # fewer", "snapCount=5000")]
    [InlineData("4lw.commands.whitelist=ruok, stat # probes", "4lw.commands.whitelist=ruok,srvr,stat")]
    [InlineData("skipACL=yes # only for tests", "skipACL=no")]
    [InlineData("forceSync=no # only for tests", "forceSync=yes")]
    public void Setting_value_with_a_trailing_comment_or_quotes_causes_a_warning(string line, string expected)
    {
        ServerConfiguration configuration = _files.Read($"clientPort=1\ndataDir=/d\n{line}\n");
        _files.AssertValues(configuration, expected);
        Assert.Contains($"zoo.cfg:3: {line.Split('=')[0]}", Assert.Single(configuration.Warnings), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("x # fast", "x # fast", "a comment")]
    [InlineData("caf\u00e9", "caf\u00c3\u00a9", "ISO 8859-1")]
    public void DataDir_with_a_comment_or_non_ASCII_text_is_parsed_as_in_Apache_if_the_resulting_directory_holds_data(
        string written, string misread, string cause)
    {
        _files.Write($"{misread}/version-2/snapshot.0", "");
        ServerConfiguration configuration = _files.Read($"dataDir={{home}}/{written}\n");
        _files.AssertValues(configuration, $"dataDir={{home}}/{misread}");
        Assert.Contains(cause, Assert.Single(configuration.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public void DataDir_warning_does_not_advise_moving_data_if_both_the_intended_path_and_the_one_Apache_parses_hold_data()
    {
        _files.Write("x # fast/version-2/snapshot.0", "");
        _files.Write("x/version-2/snapshot.9", "");
        string warning = Assert.Single(_files.Read("dataDir={home}/x # fast\n").Warnings);
        Assert.Contains("holds data too", warning, StringComparison.Ordinal);
        Assert.DoesNotContain("move the data", warning, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("coordination.readers=2")]
    [InlineData("coordination.loop=owner")]
    [InlineData("coordination.inline=yes")]
    public void Removed_setting_is_reported_as_unknown(string line) =>
        Assert.Contains($"'{line.Split('=')[0]}' is unknown", Assert.Single(_files.Read($"dataDir=/d\n{line}\n").Warnings), StringComparison.Ordinal);

    [Fact]
    public void Unknown_transport_is_refused_with_the_valid_names()
    {
        var refusal = Assert.Throws<ServerConfigurationException>(() => _files.Read("dataDir=/d\ncoordination.transport=kestrel\n"));

        Assert.Contains("it must be polling, streams", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(TransportKind.Streams, _files.Read("dataDir=/d\ncoordination.transport=streams\n").Options.Transport);
    }

    [Fact]
    public void Hash_sign_is_not_treated_as_a_comment_in_a_password_a_certificate_subject_or_the_middle_of_a_path()
    {
        ServerConfiguration configuration =
            _files.Read("dataDir=/disk#1\nssl.keyStore.password=\"a #b\"\nX509AuthenticationProvider.superUser=CN=a #1\n");
        CoordinationServerOptions options = configuration.Options;
        Assert.Equal(("/disk#1", "\"a #b\"", "CN=a #1"), (options.DataDirectory, options.Tls.KeyStore.Password, options.Security.SuperSubject));
        Assert.Empty(configuration.Warnings);
    }

    [Fact]
    public void Server_lines_and_the_myid_file_may_contain_comments()
    {
        _files.Write("data/myid", "# this host\n\n2 # zk2\n");
        string members = ConfigurationFixture.Members.Replace("\n", " # rack 4\n", StringComparison.Ordinal);
        _files.AssertValues(_files.Read($"dataDir={{home}}/data\ninitLimit=9\nsyncLimit=4\n{members}"), "myid=2|members=3");
    }

    [Fact]
    public void Windows_path_with_a_trailing_backslash_is_refused_because_it_would_continue_on_the_next_line() =>
        Assert.Contains("ends with a backslash", _files.ErrorOf("dataDir=C:\\zk\\\nclientPort=2182\n"), StringComparison.Ordinal);

    [Fact]
    public void File_with_a_nul_byte_in_a_number_is_not_mistaken_for_UTF16() => Assert.Equal("5\0", EditedText.Decode("5\0"u8));

    [Fact]
    public void Oversized_configuration_file_is_refused() =>
        Assert.Contains("larger than the limit", _files.ErrorOf("dataDir=/d\n#" + new string('x', 1 << 20)), StringComparison.Ordinal);

    [Fact]
    public void Jaas_option_can_refer_to_a_JVM_system_property()
    {
        _files.Write("jaas", "Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_app='${app.password}'; };");
        ServerConfiguration configuration = _files.Read("dataDir=/d\n", "JVMFLAGS=-Djava.security.auth.login.config={home}/jaas -Dapp.password=one");
        Assert.Equal("one", configuration.Options.Security.ReadJaas()!.Section("Server")[0]["user_app"]);
    }
}
