using System.Text;
using Coordination.Client;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes.Tests;

public sealed class SettingsDirectoryTests : IDisposable
{
    private const string Production = "production.invalid:2281/apps/orders";
    private const string Development = "development.invalid";
    private const string Setting = "Coordination:SettingsDirectory";

    private const string Written = $$"""
        {
          "ConnectionStrings": { "Coordination": "{{Production}}" },
          "Coordination": {
            "Tls": { "Enabled": true, "AuthoritiesFile": "ca.pem", "CertificateFile": "orders.pem" },
            "SharedServicesPath": "/apps/:services"
          }
        }
        """;

    private const string OwnSettings = $$"""
        {
          "ConnectionStrings": { "Coordination": "{{Development}}", "zk": "{{Development}}" },
          "Coordination": { "SessionTimeout": "00:00:33", "Tls": { "Enabled": false, "CertificateFile": "own.pem", "KeyFile": "own.key" } }
        }
        """;

    private readonly TempDirectory _root = new();

    public SettingsDirectoryTests()
    {
        Directory.CreateDirectory(Folder);
        File.WriteAllText(Settings, Written);

        // The content root has a stale copy of the certificate.
        Array.ForEach([InFolder("ca.pem"), InFolder("orders.pem"), _root.Combine("orders.pem")], static file => File.WriteAllText(file, ""));
    }

    public static TheoryData<string> Overloads => ["default", "section", "string", "bare string", "delegate", "named", "keyed", "twice"];

    private string Folder => _root.Combine("secret");

    private string Settings => InFolder("appsettings.Production.json");

    public void Dispose() => _root.Dispose();

    [Theory]
    [MemberData(nameof(Overloads))]
    public void The_folder_overrides_settings_files_with_every_registration(string overload)
    {
        CoordinationOptions options = OptionsOf(Builder(), overload);

        Assert.Equal((Production, "/apps/:services"), (options.ConnectionString, options.SharedServicesPath));
        Assert.Equal((true, InFolder("orders.pem"), null), (options.Tls.Enabled, options.Tls.CertificateFile, options.Tls.KeyFile));
    }

    [Theory]
    [InlineData("default")]
    [InlineData("section")]
    [InlineData("named")]
    public void The_folder_needs_no_other_setting(string overload) => Assert.Equal(Production, OptionsOf(Builder("{}"), overload).ConnectionString);

    [Theory]
    [InlineData("default", "ConnectionStrings:Coordination", "other")]
    [InlineData("default", "Coordination:ConnectionString", Development)]
    [InlineData("section", "ConnectionStrings:Coordination", "other")]
    [InlineData("section", "Coordination:ConnectionString", "other")]
    public void Variables_override_the_folder_and_settings_files_fill_its_gaps(string overload, string key, string address)
    {
        HostApplicationBuilder builder = Builder();
        builder.Configuration.AddCommandLine([$"{key}={address}", "Coordination:Tls:AuthoritiesFile=bundle.pem"]);

        CoordinationOptions options = OptionsOf(builder, overload);

        Assert.Equal((address, "bundle.pem", 33), (options.ConnectionString, options.Tls.AuthoritiesFile, options.SessionTimeout.Seconds));
    }

    [Fact]
    public void A_folder_from_release_0_3_0_works_as_a_mounted_secret_whose_links_stay_unresolved()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Symbolic links need a privilege on Windows.");
        using TempDirectory released = ReleasedFiles.Copy("0.3.0", "secured");
        Directory.CreateSymbolicLink(InFolder("..data"), released.Combine("ensemble/apps/orders"));
        foreach (FileInfo file in new DirectoryInfo(InFolder("..data")).GetFiles())
        {
            File.Delete(InFolder(file.Name));
            File.CreateSymbolicLink(InFolder(file.Name), $"..data/{file.Name}");
        }

        CoordinationOptions options = OptionsOf(Builder());

        Assert.EndsWith("/apps/orders", options.ConnectionString, StringComparison.Ordinal);
        Assert.Equal((InFolder("ca.pem"), InFolder("orders.pem")), (options.Tls.AuthoritiesFile, options.Tls.CertificateFile));
    }

    [Fact]
    public void Code_overrides_the_folder()
    {
        HostApplicationBuilder builder = Builder();
        builder.Services.Configure<CoordinationOptions>(static options => (options.ConnectionString, options.SharedServicesPath) = ("code", "/own"));

        CoordinationOptions options = OptionsOf(builder);

        Assert.Equal(("code", "/own", true), (options.ConnectionString, options.SharedServicesPath, options.Tls.Enabled));
    }

    [Theory]
    [InlineData(null, Development)]
    [InlineData("secret", Production)]
    public void A_second_client_uses_only_its_own_folder(string? folder, string expected)
    {
        HostApplicationBuilder builder = Builder();
        builder.Configuration["Coordination:zk:SettingsDirectory"] = folder;
        builder.AddCoordination();

        Assert.Equal(expected, OptionsOf(builder, "keyed").ConnectionString);
    }

    [Theory]
    [InlineData("secret", "utf-8")]
    [InlineData(" secret/\r\n", "utf-16")]
    [InlineData("\"secret\"", "utf-16BE")]
    public void The_name_and_the_file_are_read_as_people_save_them(string name, string encoding)
    {
        File.WriteAllText(Settings, $"// Edited\r{Written[..^1]},}}", Encoding.GetEncoding(encoding));
        HostApplicationBuilder builder = Builder();
        builder.Configuration[Setting] = name;

        Assert.Equal(InFolder("orders.pem"), OptionsOf(builder).Tls.CertificateFile);
    }

    [Theory]
    [InlineData("absent", null, "does not exist")]
    [InlineData("secret/ca.pem", null, "It is a file")]
    [InlineData(".", null, "no file appsettings.Production.json")]
    [InlineData("""{ "KeyPassword": "topsecret" }""", null, "content of a file")]
    [InlineData("secret", "", "not valid JSON")]
    [InlineData("secret", "{\n\"KeyPassword\": topsecret }", "line 2")]
    [InlineData("secret", "[]", "object")]
    [InlineData("secret", "{ \"ConnectionStrings\": { \"Coordination\": \"zk/caf\u00e9\" } }", "is not UTF-8")]
    [InlineData("secret", "{}", "no value for ConnectionStrings:Coordination")]
    [InlineData("secret", """{ "Coordination": { "ConnectionString": "zk", "Tls": { "Enabled": true, "CertificateFile": "x.pem" } } }""", "no file x.pem")]
    public async Task An_unusable_folder_stops_the_start_and_says_why(string name, string? content, string cause)
    {
        await File.WriteAllTextAsync(Settings, content ?? Written, Encoding.Latin1);
        HostApplicationBuilder builder = Builder("{}");
        builder.Configuration[Setting] = name;
        builder.AddCoordination();
        using IHost host = builder.Build();

        var failure = await Assert.ThrowsAsync<OptionsValidationException>(() => host.StartAsync());

        Assert.StartsWith(Setting, failure.Message, StringComparison.Ordinal);
        Assert.Contains(cause, failure.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("topsecret", failure.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Overloads))]
    public void Only_test_hosts_and_build_tools_start_without_the_folder(string overload)
    {
        const string Own = $$"""{ "ConnectionStrings": { "Coordination": "{{Development}}" } }""";
        Assert.Empty(OptionsOf(TestHost(), overload).ConnectionString);
        Directory.Delete(Folder, recursive: true);

        Assert.Throws<OptionsValidationException>(() => OptionsOf(Builder(Own), overload));
        Assert.Empty(OptionsOf(TestHost(), overload).ConnectionString);
        BuildTool.Simulated.Value = BuildTool.EntityFramework;
        Assert.Empty(OptionsOf(Builder(Own), overload).ConnectionString);

        HostApplicationBuilder TestHost()
        {
            HostApplicationBuilder builder = Builder(Own);
            builder.Environment.EnvironmentName = Environments.Development;
            builder.Services.AddEmbeddedCoordinationServer();
            return builder;
        }
    }

    [Theory]
    [MemberData(nameof(Overloads))]
    public void A_deployed_client_never_falls_back_to_its_embedded_server(string overload)
    {
        Assert.Contains(Production, Assert.Throws<OptionsValidationException>(() => OptionsOf(Deployed(), overload)).Message, StringComparison.Ordinal);
        Directory.Delete(Folder, recursive: true);
        Assert.Throws<OptionsValidationException>(() => OptionsOf(Deployed(), overload));

        HostApplicationBuilder Deployed()
        {
            HostApplicationBuilder builder = Builder();
            builder.Services.AddEmbeddedCoordinationServer();
            return builder;
        }
    }

    [Fact]
    public void A_test_host_outside_Development_does_not_reach_the_servers_of_the_folder()
    {
        HostApplicationBuilder builder = Builder();
        builder.Environment.EnvironmentName = "Testing";
        builder.Services.AddEmbeddedCoordinationServer();

        Assert.Empty(OptionsOf(builder).ConnectionString);
    }

    [Fact]
    public void A_folder_that_no_client_uses_stops_the_start()
    {
        HostApplicationBuilder builder = Builder();
        builder.Services.AddKeyedCoordination("other", static options => options.ConnectionString = "other");

        Assert.Contains("several clients", Assert.Throws<OptionsValidationException>(() => OptionsOf(builder, "keyed")).Message, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Overloads))]
    public void A_provider_of_unknown_kind_that_overrides_the_address_is_named_in_a_warning(string overload)
    {
        HostApplicationBuilder builder = Builder(Address(Development));
        Wrap(builder);

        (string address, string[] warnings) = Start(builder, overload);

        Assert.Equal(Development, address);
        Assert.Matches($"ConnectionStrings:.* from {nameof(WrappingProvider)} .* {Setting}", Assert.Single(warnings));
    }

    [Theory]
    [InlineData("no address", Production)]
    [InlineData("same address", Production)]
    [InlineData("no folder", Development)]
    [InlineData("later argument", "other")]
    [InlineData("wrapped variable", "variable.invalid")]
    [InlineData("code", "code")]
    [InlineData("embedded server", "")]
    public void A_wrapping_provider_causes_no_warning_if_the_address_is_the_intended_one(string use, string expected)
    {
        string prefix = $"TEST_{Guid.NewGuid():N}_";
        string variable = $"{prefix}ConnectionStrings__Coordination";
        HostApplicationBuilder builder = Builder(use == "no address" ? "{}" : Address(use == "same address" ? Production : Development));
        Environment.SetEnvironmentVariable(variable, use == "wrapped variable" ? expected : null);
        builder.Configuration.AddEnvironmentVariables(prefix);
        Wrap(builder);
        if (use == "no folder")
            builder.Configuration.AddCommandLine([$"{Setting}="]);
        if (use == "later argument")
            builder.Configuration.AddCommandLine([$"ConnectionStrings:Coordination={expected}"]);
        if (use == "code")
            builder.Services.Configure<CoordinationOptions>(options => options.ConnectionString = expected);
        if (use == "embedded server")
            builder.Services.AddEmbeddedCoordinationServer();

        (string address, string[] warnings) = Start(builder, "default");
        Environment.SetEnvironmentVariable(variable, null);

        Assert.Equal(expected, address);
        Assert.Empty(warnings);
    }

    private static string Address(string value) => $$"""{ "ConnectionStrings": { "Coordination": "{{value}}", "zk": "{{value}}" } }""";

    /// <summary>Hides all sources behind one provider, as libraries that resolve placeholders do.</summary>
    private static void Wrap(HostApplicationBuilder builder)
    {
        IConfigurationSource[] sources = [.. builder.Configuration.Sources];
        builder.Configuration.Sources.Clear();
        builder.Configuration.Sources.Add(new Wrapper(sources));
    }

    /// <summary>Creates the client, which does not connect yet.</summary>
    private (string Address, string[] Warnings) Start(HostApplicationBuilder builder, string overload)
    {
        File.WriteAllText(Settings, Address(Production));
        FakeLogCollector log = new();
        builder.Logging.AddProvider(new FakeLoggerProvider(log));
        builder.Environment.EnvironmentName = Environments.Development;
        object? key = Register(builder, overload).ServiceKey;
        using IHost host = builder.Build();
        _ = host.Services.GetRequiredKeyedService<ICoordinationClient>(key);
        return (host.Services.GetRequiredService<IOptionsMonitor<CoordinationOptions>>().Get(key as string).ConnectionString, log.Problems());
    }

    private static CoordinationOptions OptionsOf(HostApplicationBuilder builder, string overload = "default")
    {
        ICoordinationBuilder client = Register(builder, overload);
        using IHost host = builder.Build();
        return host.Services.GetRequiredService<IOptionsMonitor<CoordinationOptions>>().Get(client.ServiceKey as string);
    }

    private static ICoordinationBuilder Register(HostApplicationBuilder builder, string overload)
    {
        string own = builder.Configuration.GetConnectionString("Coordination")!;
        return overload switch
        {
            "section" => builder.Services.AddCoordination(builder.Configuration.GetSection("Coordination")),
            "string" => builder.AddCoordination(own),
            "bare string" => builder.Services.AddCoordination(own),
            "delegate" => builder.Services.AddCoordination(options => options.ConnectionString = own),
            "named" => builder.AddCoordinationClient("zk"),
            "keyed" => builder.AddKeyedCoordinationClient("zk"),
            "twice" => builder.Services.AddCoordination(static _ => { }).Services.AddCoordination(),
            _ => builder.AddCoordination(),
        };
    }

    private string InFolder(string file) => Path.Combine(Folder, file);

    private HostApplicationBuilder Builder(string ownSettings = OwnSettings)
    {
        File.WriteAllText(_root.Combine("appsettings.json"), ownSettings);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ContentRootPath = _root.Path, EnvironmentName = Environments.Staging });
        builder.Configuration.AddJsonFile(_root.Combine("appsettings.json")).AddCommandLine([$"{Setting}={Folder}", $"COORDINATION_SERVER={Development}"]);
        return builder;
    }

    private sealed class Wrapper(IConfigurationSource[] sources) : IConfigurationSource
    {
        public IConfigurationProvider Build(IConfigurationBuilder builder) =>
            new WrappingProvider(new([.. sources.Select(source => source.Build(builder))]));
    }

    private sealed class WrappingProvider(ConfigurationRoot inner) : ConfigurationProvider, IDisposable
    {
        public override void Load() => Data = inner.AsEnumerable().Where(static pair => pair.Value is not null).ToDictionary(StringComparer.OrdinalIgnoreCase);

        public void Dispose() => inner.Dispose();
    }
}
