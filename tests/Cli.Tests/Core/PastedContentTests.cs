using System.Collections;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Coordination.Client;
using Coordination.Server;
using Coordination.Server.Configuration;
using Coordination.Server.Network;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Core;

/// <summary>Gives a private key to the settings of the client, the server and the tool.</summary>
public sealed class PastedContentTests
{
    private static readonly byte[] Key = NewKey();
    private static readonly string Pem = PemEncoding.WriteString("PRIVATE KEY", Key);

    private static readonly string[] Forms =
    [
        Pem, Pem.Replace('\n', ' '), Pem.Replace("\n", "\\n", StringComparison.Ordinal), $"Bag Attributes\r\n{Pem}\r\n",
        Convert.ToBase64String(Key), Convert.ToBase64String(Encoding.ASCII.GetBytes(Pem), Base64FormattingOptions.InsertLineBreaks),
        JsonSerializer.Serialize(new { Key }),
    ];

    [Fact]
    public void The_client_names_the_option_but_not_its_content()
    {
        (string Name, Action<CoordinationOptions, string> Set)[] options =
        [
            ("CertificateFile", static (o, v) => o.Tls = new() { Enabled = true, CertificateFile = v }),
            ("KeyFile", static (o, v) => o.Tls.KeyFile = v), ("AuthoritiesFile", static (o, v) => o.Tls.AuthoritiesFile = v),
            ("ConnectionString", static (o, v) => o.ConnectionString = v), ("SharedServicesPath", static (o, v) => o.SharedServicesPath = v),
            ("RecoveryDirectory", static (o, v) => o.RecoveryDirectory = v),
        ];
        foreach ((string name, Action<CoordinationOptions, string> set) in options)
        {
            foreach (string form in Forms)
                AssertHidden(Assert.Throws<ArgumentException>(() => CoordinationClient.Create("zk.invalid", o => set(o, form))).Message, name);
        }

        string storage = $"AccountName=shop;AccountKey={Convert.ToBase64String(Key)}";
        AssertHidden(Assert.Throws<ArgumentException>(() => CoordinationClient.Create(storage)).Message, "another service");
    }

    [Fact]
    public void The_server_names_the_setting_but_not_its_content()
    {
        foreach (string form in Forms)
        {
            string[] definitions = [.. ServerSettings.Supported.Select(setting => $"-D{setting.Key}={form}")];
            AssertRefused(() => ServerConfiguration.Read(null, definitions, new Hashtable()), "ssl.keyStore.location");
            AssertRefused(() => ServerConfiguration.Read(form, [], new Hashtable()), "configuration file");
            AssertRefused(new CoordinationServerOptions { Tls = { KeyStore = { Location = form } } }.Validate, "ssl.keyStore.location");
        }

        using TempDirectory home = new();
        string file = home.Combine("zoo.cfg");
        File.WriteAllText(file, $"dataDir=data\nclientPort=0\nssl.keyStore.location=\n{Pem}");
        AssertHidden(string.Join('\n', ServerConfiguration.Read(file, [], new Hashtable()).Warnings), "zoo.cfg:5");
        AssertRefused(() => CertificateFiles.Load(new() { Location = file, PasswordPath = Pem[100..130] }), "passwordPath");

        static void AssertRefused(Action read, string name) => AssertHidden(Assert.Throws<ServerConfigurationException>(read).Message, name);
    }

    [Fact]
    public async Task The_tool_quotes_no_content_from_an_option_a_variable_or_a_context()
    {
        await using TestTool tool = await TestTool.StartAsync();
        await RefusedAsync(["ls", "--tls-cert", .. Pem.Split()]);
        await RefusedAsync("ls", "--user", "ann", "--password-file", Pem[100..130]);
        foreach (string form in Forms)
        {
            foreach (string option in (string[])["--tls-cert", "--tls-ca", "--password-file", "--context", "--server"])
                await RefusedAsync("ls", option, form);
            await RefusedAsync("import", form);

            string context = JsonSerializer.Serialize(new { server = tool.Server.ConnectionString, tlsCert = form });
            await File.WriteAllTextAsync(tool.Directory.Combine("context.json"), context);
            await RefusedAsync("ls", "--context", "context.json");

            tool.Variables["COORDINATION_TLS_CERT"] = form;
            await RefusedAsync("ls", "--json");
            tool.Variables.Remove("COORDINATION_TLS_CERT");
        }

        async Task RefusedAsync(params string[] arguments)
        {
            CommandResult result = (await tool.RunAsync(arguments)).Expect(ExitCodes.Usage);
            AssertHidden(result.Error + result.Output, "");
        }
    }

    [Theory]
    [InlineData("/var/lib/kubelet/pods/0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef/volumes/orders")]
    [InlineData("MIGRATION/Projects/Orders2/Deployment/Secrets/Production/Client1")]
    [InlineData(@"C:\Program Files\Orders\{6F9619FF}\CN=orders.pem")]
    [InlineData("{6F9619FF}/PRIVATE KEY.pem")]
    public void Unusual_paths_and_any_password_are_accepted(string path)
    {
        Assert.Null(Record.Exception(() => CoordinationClient.Create(
            "zk1.invalid,\nzk2.invalid", options => options.Tls = new() { Enabled = true, CertificateFile = path, KeyPassword = Pem }).Dispose()));
        Assert.Null(Record.Exception(new CoordinationServerOptions { DataDirectory = path, Tls = { KeyStore = { Password = Pem } } }.Validate));
    }

    private static byte[] NewKey()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        return key.ExportPkcs8PrivateKey();
    }

    private static void AssertHidden(string message, string expected)
    {
        Assert.Contains(expected, message, StringComparison.Ordinal);
        foreach (char[] part in Forms.SelectMany(static form => form[45..^30].Chunk(12).SkipLast(1)))
            Assert.DoesNotContain(new string(part), message, StringComparison.Ordinal);
    }
}
