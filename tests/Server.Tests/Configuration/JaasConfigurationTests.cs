using Coordination.Server.Configuration;

namespace Coordination.Server.Tests.Configuration;

public sealed class JaasConfigurationTests
{
    private const string Module = "org.apache.zookeeper.server.auth.DigestLoginModule";

    private static readonly Dictionary<string, string> Properties =
        new(StringComparer.Ordinal) { ["quoted"] = "${a}", ["a"] = "1", ["empty"] = "", ["user.name"] = "given" };

    [Fact]
    public void SASL_users_are_read_from_the_Server_section_of_the_JAAS_file()
    {
        Dictionary<string, string> users = Users(
            $$"""
            // a client's section does not matter
            Client { com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true principal="a@B"; };
            /* nor does
               this */
            Server {
                {{Module}} required
                user_super="super;\"secret\"" # the last one
                user_bob = "}"
                debug=true;
            };
            """);
        Assert.Equal([("bob", "}"), ("super", "super;\"secret\"")], users.OrderBy(user => user.Key, StringComparer.Ordinal).Select(user => (user.Key, user.Value)));
    }

    /// <summary>The expected values are those of Java's <c>javax.security.auth.login.Configuration</c>.</summary>
    [Theory]
    [InlineData(@"a\tb", "a\tb")]
    [InlineData(@"\a\b\f\n\r\v", "\a\b\f\n\r\v")]
    [InlineData(@"\101", "A")]
    [InlineData(@"\1012", "A2")]
    [InlineData(@"\377", "\u00ff")]
    [InlineData(@"\477", "'7")]
    [InlineData(@"\608\7", "08\a")]
    [InlineData(@"\42\134t", "\"\\t")]
    [InlineData(@"\\t\\\t", "\\t\\\t")]
    [InlineData(@"\\101\\", @"\101\")]
    [InlineData(@"\8\T\s\e\x41\u0041\'", "8Tsex41u0041'")]
    public void Escapes_mean_what_they_mean_in_Java(string written, string password) =>
        Assert.Equal(password, Users($"Server {{ {Module} required user_bob=\"{written}\"; }};")["bob"]);

    /// <summary>The expected values are those of Java's <c>javax.security.auth.login.Configuration</c>.</summary>
    [Theory]
    [InlineData("${a}-${a}", "1-1")]
    [InlineData("${quoted}", "${a}")]
    [InlineData("x${empty}", "x")]
    [InlineData("", "")]
    [InlineData("$a$$ {a}$", "$a$$ {a}$")]
    [InlineData("${a}${b", "1${b")]
    [InlineData("${{a}}${a}", "${{a}}1")]
    [InlineData("${{a}${a}", "${{a}${a}")]
    [InlineData("${user.name}", "given")]
    public void Properties_are_expanded_as_in_Java(string written, string password) =>
        Assert.Equal(password, Users($"Server {{ {Module} required user_bob=\"{written}\"; }};")["bob"]);

    [Fact]
    public void Properties_that_Java_defines_for_paths_need_no_flag() => Assert.Equal(
        $"{Environment.CurrentDirectory}{Path.DirectorySeparatorChar}a{Path.DirectorySeparatorChar}",
        Users($"Server {{ {Module} required user_bob=\"${{user.dir}}${{/}}a${{file.separator}}\"; }};")["bob"]);

    [Theory]
    [InlineData("${SHOP_PASSWORD}", "-DSHOP_PASSWORD=")]
    [InlineData("${PATH}", "environment")]
    [InlineData("a${canary}b", "-DNAME=")]
    [InlineData("${A:-canary}", "-DNAME=")]
    [InlineData("${}", "-DNAME=")]
    [InlineData("${empty}", "empty")]
    public void Unknown_property_and_empty_expansion_are_refused_with_their_line(string written, string expected)
    {
        string error = Assert.Throws<ServerConfigurationException>(
            () => Users($"Server {{\n {Module} required\n user_shop=\"{written}\"\n user_bob=\"b\"; }};")).Message;

        Assert.StartsWith("jaas.conf:3: the value of user_shop ", error, StringComparison.Ordinal);
        Assert.Contains(expected, error, StringComparison.Ordinal);
        Assert.DoesNotContain("canary", error, StringComparison.Ordinal);
    }

    [Fact]
    public void Unknown_property_in_a_section_for_another_program_is_ignored() =>
        Assert.Single(Users($"Client {{ m required keyTab=\"${{java.home}}/a\"; }}; Server {{ {Module} required user_bob=\"b\"; }};"));

    [Theory]
    [InlineData("")]
    [InlineData("# nothing\n")]
    [InlineData("Client { a.b required user_bob=\"secret\"; };")]
    [InlineData("Server { };")]
    public void JAAS_file_with_a_missing_or_empty_Server_section_defines_no_users(string text) => Assert.Empty(Users(text));

    [Theory]
    [InlineData("Server", "jaas.conf:1: invalid JAAS file: unexpected end of file")]
    [InlineData("Server {\n D required; };", "uses D, which is not supported")]
    [InlineData("Server [ canary ]", "expected '{'")]
    [InlineData("Server { " + Module + " required user_bob \"canary\"; };", "expected '='")]
    [InlineData("Server { " + Module + " required\n user_bob=\"canary\n; };", "jaas.conf:2: invalid JAAS file: unterminated quoted string")]
    [InlineData("Server { " + Module + " required user_=\"canary\"; };", "a user name is empty")]
    [InlineData("Server { " + Module + " required user_a@b=\"canary\"; };", "contains '@'")]
    [InlineData("Server { " + Module + " required user_bob=\"canary\"; }", "unexpected end of file")]
    [InlineData("Server { " + Module + " required user_bob=\"canary\"", "unexpected end of file")]
    [InlineData("Server { " + Module + " required user_bob=\"canary\\", "unterminated quoted string")]
    [InlineData("Server { " + Module + " required user_bob=\"canary\\10", "unterminated quoted string")]
    [InlineData("/* canary /", "unterminated comment")]
    public void Invalid_JAAS_file_is_refused_without_revealing_its_secrets(string text, string expected)
    {
        ServerConfigurationException rejection = Assert.Throws<ServerConfigurationException>(() => Users(text));
        Assert.Contains(expected, rejection.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("canary", rejection.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Missing_JAAS_file_prevents_the_start()
    {
        var options = new CoordinationServerOptions();
        options.Security.JaasFile = Path.Combine(Path.GetTempPath(), Path.GetRandomFileName());
        ServerConfigurationException rejection = Assert.Throws<ServerConfigurationException>(() => options.Security.ToRules(false));
        Assert.Contains("java.security.auth.login.config", rejection.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, false, "sessionRequireClientSASLAuth requires authProvider.1")]
    [InlineData(false, true, null)]
    [InlineData(true, false, null)]
    public void SASL_can_be_required_only_if_a_SASL_provider_or_SASL_users_are_configured(bool enabled, bool hasUsers, string? expected)
    {
        var options = new CoordinationServerOptions();
        options.Security.RequireSasl = true;
        options.Security.SaslEnabled = enabled;
        if (hasUsers)
            options.Security.SaslUsers["bob"] = "secret";
        Assert.Equal(expected, options.Security.Violation(false));
        Assert.Equal(hasUsers, options.Security.ToRules(false).Sasl is not null);
        Assert.Equal(["sasl"], options.Security.ToRules(false).RequiredSchemes);
    }

    [Fact]
    public void Every_JAAS_section_is_parsed_with_its_login_module_and_options()
    {
        JaasConfiguration jaas = JaasConfiguration.Parse($"QuorumLearner {{\n {Module} required username=\"peer\"; }};", "jaas.conf");
        JaasLoginModule module = Assert.Single(jaas.Section("QuorumLearner"));
        Assert.Equal((true, "jaas.conf:2", "peer", null), (module.IsDigest, module.Where, module["username"], module["password"]));
        Assert.Empty(jaas.Section("QuorumServer"));
    }

    private static Dictionary<string, string> Users(string text) =>
        JaasLoginModule.DigestUsers(JaasConfiguration.Parse(text, "jaas.conf", Properties).Section("Server"));
}
