using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Coordination.Client.Tests;

/// <summary>Tests binding every option from appsettings.json. The theories find options by reflection, so new ones are covered.</summary>
public sealed class OptionsFromJsonTests
{
    public static TheoryData<string> All => [.. Names(static _ => true).Where(static name => name != "ConnectionString")];

    public static TheoryData<string> Durations => [.. Names(static type => type == typeof(TimeSpan) || type == typeof(TimeSpan?))];

    public static TheoryData<string> NotText => [.. Names(static type => type != typeof(string))];

    [Theory]
    [MemberData(nameof(All))]
    public void Null_and_empty_JSON_values_leave_an_option_at_its_default(string name)
    {
        string defaults = JsonSerializer.Serialize(new CoordinationOptions { ConnectionString = "zk" });

        Assert.Equal(defaults, JsonSerializer.Serialize(Load(name, "null")));
        Assert.Equal(defaults, JsonSerializer.Serialize(Load(name, "\"\"")));
    }

    [Theory]
    [MemberData(nameof(Durations))]
    public void A_duration_option_must_specify_hours_minutes_and_seconds(string name)
    {
        foreach (string value in new[] { "1", "5", "20000", "0.5", "\"20s\"", "\"0:30\"", "\"00:00:90\"" })
            AssertRejected(name, value, name, "00:00:20");
        Assert.Equal(TimeSpan.FromSeconds(2), typeof(CoordinationOptions).GetProperty(name)!.GetValue(Load(name, "\"00:00:02\"")));
    }

    [Theory]
    [MemberData(nameof(NotText))]
    public void JSON_value_of_the_wrong_type_for_its_option_is_rejected(string name) =>
        AssertRejected(name, "\"yes\"", name, "for example");

    [Theory]
    [MemberData(nameof(All))]
    public void JSON_array_for_an_option_that_is_not_a_list_is_rejected(string name) =>
        AssertRejected(name, "[\"1\"]", name, "for example");

    [Theory]
    [InlineData("ConnectionString", "null", "ConnectionString is empty")]
    [InlineData("ConnectionString", """["a:2181", "b:2181"]""", "zk1:2181,zk2:2181")]
    [InlineData("Credentials", """[{ "Scheme": "digest", "Data": null }]""", "user:password")]
    [InlineData("Credentials", """[{ "Data": null }]""", "user:password")]
    [InlineData("Credentials", """[{ "Data": "" }]""", "user:password")]
    [InlineData("Credentials", """[{ "User": "u", "Password": "secret" }]""", "user:password")]
    [InlineData("Credentials", """[null]""", "user:password")]
    [InlineData("Credentials", """["u:secret"]""", "user:password")]
    [InlineData("Credentials", """{ "Data": "u:secret" }""", "user:password")]
    [InlineData("Tls", "true", "\"Enabled\": true")]
    [InlineData("Tls", """{ "Enable": true }""", "\"Enabled\": true")]
    [InlineData("Tls", """{ "Enabled": true, "KeyFile": "a.key" }""", "CertificateFile")]
    [InlineData("Sasl", "\"Kerberos\"", "\"Mechanism\": \"Kerberos\"")]
    [InlineData("Sasl", """{ "Mechanisms": "Kerberos" }""", "\"Mechanism\": \"Kerberos\"")]
    [InlineData("Sasl", """{ "Mechanism": "PLAIN" }""", "DigestMd5 or Kerberos")]
    [InlineData("Sasl", """{ "UserName": "u", "Password": "secret" }""", "Set Sasl.Mechanism")]
    [InlineData("Sasl", """{ "Mechanism": "DigestMd5", "User": "u", "Password": "secret" }""", "Sasl.UserName is missing")]
    [InlineData("Sasl", """{ "Mechanism": "DigestMd5", "UserName": "u:secret", "Password": "" }""", "Sasl.Password is missing")]
    [InlineData("Sasl", """{ "Mechanism": "DigestMd5", "UserName": "u", "Password": "secret", "ServerName": "zk" }""", "only to Kerberos")]
    [InlineData("Sasl", """{ "Mechanism": "Kerberos", "UserName": "u" }""", "KRB5_CLIENT_KTNAME")]
    [InlineData("Sasl", """{ "Mechanism": "Kerberos", "UserName": "u", "Password": " " }""", "Sasl.Password is missing")]
    [InlineData("Sasl", """{ "Mechanism": "Kerberos", "Password": "secret" }""", "Sasl.UserName is missing")]
    [InlineData("Sasl", """{ "Mechanism": "Kerberos", "KeyTab": "orders.keytab" }""", "KRB5_CLIENT_KTNAME")]
    [InlineData("Sasl", """{ "Mechanism": "Kerberos", "ServiceName": "zookeeper/zk@EXAMPLE.COM" }""", "must not contain")]
    [InlineData("DefaultAccess", "7", "Creator")]
    public void Invalid_option_is_rejected_with_its_name_and_a_hint(string name, string value, string hint) =>
        AssertRejected(name, value, name, hint);

    [Fact]
    public void Valid_JSON_values_are_bound_to_the_client_options()
    {
        CoordinationCredential credential = Assert.Single(Load("Credentials", """[{ "Scheme": null, "data": "u:p" }]""").Credentials);

        Assert.Equal(("digest", "u:p"), (credential.Scheme, credential.Data));
        Assert.Equal(DefaultAccess.Creator, Load("defaultAccess", "\"creator\"").DefaultAccess);
        Assert.Equal(TimeSpan.Zero, Load("LostSafetyMargin", "0").LostSafetyMargin);
        Assert.Equal(TimeSpan.FromDays(1), Load("OperationTimeout", "\"1.00:00:00\"").OperationTimeout);
        Assert.Equal(2048, Load("MaxReplySize", "2048").MaxReplySize);
        Assert.True(Load("Tls", """{ "Enabled": true }""").Tls.Enabled);
    }

    [Theory]
    [InlineData("DigestMd5", SaslMechanism.DigestMd5)]
    [InlineData("DIGEST-MD5", SaslMechanism.DigestMd5)]
    [InlineData("kerberos ", SaslMechanism.Kerberos)]
    [InlineData("GSSAPI", SaslMechanism.Kerberos)]
    public void Sasl_mechanism_is_bound_from_its_enum_name_or_its_standard_SASL_name(string name, SaslMechanism expected)
    {
        SaslOptions sasl = Load("sasl", $$"""{ "mechanism": "{{name}}", "Username": "orders ", "Password": " a b" }""").Sasl;

        Assert.Equal((expected, "orders", " a b"), (sasl.Mechanism, sasl.UserName, sasl.Password));
    }

    [Fact]
    public void Required_options_set_to_null_in_code_are_rejected()
    {
        var options = new CoordinationOptions { ConnectionString = null!, Tls = null!, Sasl = null! };
        Assert.Contains("ConnectionString", Rejection(), StringComparison.Ordinal);

        options.ConnectionString = "zk";
        foreach (CoordinationCredential? credential in new CoordinationCredential?[] { null, new() { Data = null! } })
        {
            options.Credentials.Clear();
            options.Credentials.Add(credential!);
            Assert.Contains("Credentials", Rejection(), StringComparison.Ordinal);
        }

        string Rejection() => Assert.Throws<ArgumentException>(() => new CoordinationClient(options)).Message;
    }

    private static IEnumerable<string> Names(Func<Type, bool> include) =>
        typeof(CoordinationOptions).GetProperties().Select(static property => (property.Name, property.PropertyType))
            .Concat(typeof(TlsOptions).GetProperties().Select(static property => ("Tls:" + property.Name, property.PropertyType)))
            .Concat(typeof(SaslOptions).GetProperties().Select(static property => ("Sasl:" + property.Name, property.PropertyType)))
            .Where(option => include(option.Item2))
            .Select(static option => option.Item1);

    private static void AssertRejected(string name, string value, params string[] parts)
    {
        string message = Assert.Throws<OptionsValidationException>(() => Load(name, value)).Message;
        Assert.All(parts, part => Assert.Contains(part, message, StringComparison.Ordinal));
        Assert.DoesNotContain("secret", message, StringComparison.Ordinal);
    }

    private static CoordinationOptions Load(string name, string value)
    {
        var root = new JsonObject { ["Zk:ConnectionString"] = "zk", ["Zk:" + name] = JsonNode.Parse(value) };
        using var json = new MemoryStream(Encoding.UTF8.GetBytes(root.ToJsonString()));
        IConfigurationSection section = new ConfigurationBuilder().AddJsonStream(json).Build().GetSection("Zk");
        var services = new ServiceCollection();
        services.AddCoordination(section);
        using ServiceProvider provider = services.BuildServiceProvider();
        return provider.GetRequiredService<IOptions<CoordinationOptions>>().Value;
    }
}
