using System.Collections.Concurrent;
using System.Text;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Configuration.Json;
using Microsoft.Extensions.Configuration.KeyPerFile;
using Microsoft.Extensions.Configuration.Memory;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.FileProviders;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Primitives;

namespace Coordination.Recipes.Tests;

/// <summary>A plain builder, which hides its providers from each other, combines list elements as a host does.</summary>
public sealed class PlainBuilderTests : HostFixture
{
    private const string Bob = """{"L":[{"Name":"bob"}]}""";
    private const string BobWithRole = """{"L":[{"Name":"bob","Roles":["own"]}]}""";
    private const string Eve = """{"L":[{"Name":"eve","Roles":["admin"]}]}""";
    private const string EveWithPassword = """{"L":[{"Name":"eve","Password":"x"}]}""";

    [Theory]
    [InlineData("file")]
    [InlineData("stream")]
    [InlineData("memory")]
    [InlineData("chain")]
    [InlineData("root")]
    [InlineData("vault")]
    [InlineData("other files")]
    [InlineData("other default files")]
    public async Task An_element_gets_keys_only_from_one_that_does_not_contradict_it(string kind)
    {
        await WriteAsync("/config", Bob);

        Assert.Equal("0:Name=bob 0:Password=x", await ReadAsync("""{"L":[{"Name":"bob","Password":"x"}]}"""));
        Assert.Equal("0:Name=bob", await ReadAsync("""{"L":[{"Name":"eve","Roles":["admin"]}]}"""));
        Exception refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => ReadAsync("""{"L":[{"Name":"eve","Password":"x"}]}"""));
        Assert.Contains("'L:0:Password'", refusal.Message, StringComparison.Ordinal);

        async Task<string> ReadAsync(string local)
        {
            await File.WriteAllTextAsync(Fallback, local);
            await WriteAsync("/earlier", local);
            using var inner = (ConfigurationRoot)new ConfigurationBuilder().AddJsonFile(Fallback).Build();
            using var folder = new PhysicalFileProvider(Path.GetDirectoryName(Fallback)!);
            var builder = new ConfigurationBuilder();
            using ConfigurationRoot root = Build(kind switch
            {
                "file" => builder.AddJsonFile(Fallback),
                "stream" => builder.AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes(local))),
                "memory" => builder.AddInMemoryCollection(inner.AsEnumerable().Where(static pair => pair.Value is not null)),
                "chain" => builder.AddConfiguration(inner),
                "vault" => builder.Add(new Vault(local)),
                "other files" => builder.AddJsonFile(new CompositeFileProvider(folder), Path.GetFileName(Fallback), optional: false, reloadOnChange: true),
                "other default files" => builder.SetFileProvider(new CompositeFileProvider(folder)).AddJsonFile(Path.GetFileName(Fallback), false, true),
                _ => builder.Add(Stored("/earlier")),
            });
            return Show(root);
        }
    }

    [Theory]
    [InlineData("{}", Bob, "0:Name=bob")]
    [InlineData("""{"L":[{"Password":"x"}]}""", Bob, "0:Name=bob 0:Password=x")]
    [InlineData("""{"L":[{"Name":"eve"},{"Name":"amy","Password":"x"}]}""", Bob, "0:Name=bob")]
    [InlineData("""{"L":[{"Args":{"Key":"x"}}]}""", """{"L":[{"Name":"bob","Args":{"Url":"u"}}]}""", "0:Args:Key=x 0:Args:Url=u 0:Name=bob")]
    [InlineData("""{"L":[{"Name":"eve","Args":{"Url":"v"}}]}""", """{"L":[{"Name":"bob","Args":{"Url":"u"}}]}""", "0:Args:Url=u 0:Name=bob")]
    [InlineData("""{"L":[{"Name":"eve","Password":"x"}]}""", """{"L":["bob"]}""", "0=bob")]
    [InlineData("""{"L":[{"Name":"bob","Password":"x"}]}""", Bob, "0:Name=bob 0:Password=x")]
    [InlineData("""{"L":["eve"]}""", Bob, "0:Name=bob")]
    public async Task An_unknown_source_is_built_once_and_combines_as_in_a_host(string local, string stored, string expected)
    {
        await WriteAsync("/config", stored);
        await File.WriteAllTextAsync(Fallback, """{"L":[{"Name":"bob"}]}""");
        var vault = new Vault(local);
        using var manager = new ConfigurationManager();
        ((IConfigurationBuilder)manager).AddJsonFile(Fallback).Add(new Vault(local)).Add(Stored("/config"));

        using ConfigurationRoot root = Build(new ConfigurationBuilder().AddJsonFile(Fallback).Add(vault));

        Assert.Equal((expected, expected, 1), (Show(manager), Show(root), vault.Builds));
        Assert.Equal(manager["L:0:Password"], root["L:0:Password"]);
    }

    [Theory]
    [InlineData("{}", Bob, "0:Name=bob")]
    [InlineData("""{"L":[{"Password":"x"}]}""", Bob, "0:Name=bob 0:Password=x")]
    [InlineData("""{"L":[{"Name":"bob","Password":"x"},{"Name":"amy"}]}""", Bob, "0:Name=bob 0:Password=x")]
    [InlineData(EveWithPassword, """{"L":["bob"]}""", "0=bob")]
    public async Task A_source_without_a_recorder_adds_its_keys_only_to_stored_objects(string local, string stored, string expected)
    {
        await WriteAsync("/config", stored);
        CoordinationConfigurationSource optional = Stored("/config");
        optional.Optional = true;
        IConfigurationBuilder inserted = AddStored(new ConfigurationBuilder());
        inserted.Sources.Insert(0, new Vault(local));

        foreach (IConfigurationBuilder builder in new[] { new ConfigurationBuilder().Add(new Vault(local)).Add(optional), inserted })
        {
            using var root = (ConfigurationRoot)builder.Build();
            Assert.Equal((expected, null), (Show(root), root["L:1:Name"]));
            Assert.Equal(expected.Contains("Password", StringComparison.Ordinal) ? "x" : null, root["L:0:Password"]);
        }
    }

    [Theory]
    [InlineData("""{"L":[{"Name":"eve"},{"Name":"amy","Password":"x"}]}""")]
    [InlineData("""{"L":[{"Name":"bob","Key":""}]}""")]
    [InlineData("""{"L":[{"Name":"eve","Key":""}]}""")]
    [InlineData("""{"L":[{"Name":"eve","Key":null}]}""")]
    public async Task Beside_a_source_without_a_recorder_its_keys_and_the_defaults_apply(string file)
    {
        await WriteAsync("/config", Bob);
        await File.WriteAllTextAsync(Fallback, file);

        using var root = (ConfigurationRoot)new ConfigurationBuilder().AddJsonFile(Fallback).Add(new Vault("""{"L":[{"Key":"x"}]}"""))
            .Add(Stored("/config")).Build();

        Assert.Equal("0:Key=x 0:Name=bob", Show(root));
        Assert.Equal("default", root.GetSection("L").Get<User[]>()!.Single().Password);
    }

    [Theory]
    [InlineData(EveWithPassword, "L:0:Password")]
    [InlineData(Eve, "L:0:Roles:0")]
    public async Task A_key_that_a_source_without_a_recorder_may_have_is_not_hidden(string file, string key)
    {
        await WriteAsync("/config", Bob);
        await File.WriteAllTextAsync(Fallback, file);
        IConfigurationBuilder Earlier() => new ConfigurationBuilder().AddJsonFile(Fallback).Add(new Vault($$"""{"{{key}}":"secret"}"""));

        Exception refusal = Assert.Throws<InvalidOperationException>(Earlier().Add(Stored("/config")).Build);
        using ConfigurationRoot recorded = Build(Earlier());

        Assert.Matches($"'{key}'.*call AddCoordination after", refusal.Message);
        Assert.Equal("secret", recorded[key]);
    }

    [Fact]
    public async Task An_agreeing_element_does_not_replace_a_key_that_a_source_without_a_recorder_may_have()
    {
        await WriteAsync("/config", Bob);
        await File.WriteAllTextAsync(Fallback, EveWithPassword);

        Exception refusal = Assert.Throws<InvalidOperationException>(new ConfigurationBuilder().AddCommandLine(["--L:0:Password=old"]).AddJsonFile(Fallback)
            .Add(new Vault("""{"L:0:Password":"secret"}""")).Add(Stored("/config")).Build);

        Assert.Contains("'L:0:Password'", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"L":[{"Name":"eve","Password":""}]}""", "L__0__Password", "0:Password=secret")]
    [InlineData(EveWithPassword, "L__0__Password", "0:Password=secret")]
    [InlineData(Eve, "L__0__Roles__0", "0:Roles:0=secret")]
    [InlineData(Eve, "L__0__Password", "0:Password=secret")]
    public async Task A_folder_of_secrets_needs_no_recorder(string file, string secret, string expected)
    {
        await WriteAsync("/config", Bob);
        await File.WriteAllTextAsync(Fallback, file);
        string folder = await WriteSecretAsync(secret, "secret");

        using var root = (ConfigurationRoot)new ConfigurationBuilder().AddJsonFile(Fallback).AddKeyPerFile(folder).Add(Stored("/config")).Build();
        Assert.Equal($"0:Name=bob {expected}", Show(root));

        await WriteAsync("/config", """{"L":[{"Name":"amy"}]}""");
        await UntilAsync(() => Show(root) == $"0:Name=amy {expected}", "the new name applies");
    }

    [Fact]
    public async Task A_folder_of_secrets_is_compared_again_when_it_reloads()
    {
        await WriteAsync("/config", Bob);
        await WriteSecretAsync("L__0__Name", "eve");
        string folder = await WriteSecretAsync("L__0__Roles__0", "admin");
        using var root = (ConfigurationRoot)new ConfigurationBuilder().AddKeyPerFile(folder, optional: false, reloadOnChange: true).Add(Stored("/config")).Build();
        Assert.Equal("0:Name=bob", Show(root));

        File.Delete(Path.Combine(folder, "L__0__Name"));

        await UntilAsync(() => Show(root) == "0:Name=bob 0:Roles:0=admin", "the element no longer contradicts");
    }

    [Fact]
    public async Task The_keys_of_a_folder_stay_hidden_until_its_provider_has_reloaded()
    {
        await WriteAsync("/config", Bob);
        await WriteSecretAsync("Other", "1");
        await WriteSecretAsync("L__0__Name", "eve");
        using var files = new ManualFiles(await WriteSecretAsync("L__0__Roles__0", "admin"));
        var folder = new KeyPerFileConfigurationSource { FileProvider = files, ReloadOnChange = true, ReloadDelay = 0 };
        using var root = (ConfigurationRoot)new ConfigurationBuilder().Add(folder).Add(Stored("/config")).Build();
        List<string?> roles = [];
        folder.IgnoreCondition = _ =>
        {
            roles.Add(root["L:0:Roles:0"]);
            return false;
        };

        Array.ForEach(Directory.GetFiles(files.Root, "L__*"), File.Delete);
        files.Changed.OnReload();

        Assert.Equal([null, null], roles);
    }

    [Fact]
    public async Task A_later_folder_of_secrets_can_supply_the_key_of_a_contradicting_element()
    {
        await WriteAsync("/config", Bob);
        await File.WriteAllTextAsync(Fallback, EveWithPassword);

        using var root = (ConfigurationRoot)AddStored(new ConfigurationBuilder().AddJsonFile(Fallback))
            .AddKeyPerFile(await WriteSecretAsync("L__0__Password", "secret")).Build();

        Assert.Equal("0:Name=bob 0:Password=secret", Show(root));
    }

    [Fact]
    public async Task A_started_host_compares_a_source_without_a_recorder()
    {
        await WriteAsync("/config", Bob);
        using IHost hiding = HostAfter(Eve), rejecting = HostAfter(EveWithPassword);
        var configuration = hiding.Services.GetRequiredService<IConfiguration>();
        IChangeToken reload = configuration.GetReloadToken();

        await hiding.StartAsync();
        Exception refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => rejecting.StartAsync());

        Assert.Equal("0:Name=bob", Show(configuration));
        Assert.Contains("'L:0:Password'", refusal.Message, StringComparison.Ordinal);
        await UntilAsync(() => reload.HasChanged, "the listeners are notified");

        IHost HostAfter(string vault) => new HostBuilder().ConfigureAppConfiguration(builder => builder.Add(new Vault(vault)).Add(Stored("/config")))
            .ConfigureServices(static services => services.AddCoordinationLiveOptions()).Build();
    }

    [Fact]
    public async Task A_builder_keeps_its_sources_while_and_after_it_builds_even_if_one_throws()
    {
        await WriteAsync("/config", Bob);
        var vault = new Vault("{}");
        IConfigurationBuilder builder = AddStored(new ConfigurationBuilder().AddInMemoryCollection().Add(vault).AddEnvironmentVariables());
        IConfigurationSource[] sources = [.. builder.Sources];

        vault.OnBuild = () => throw new TimeoutException();
        Assert.Throws<TimeoutException>(builder.Build);
        vault.OnBuild = () => Assert.Equal(sources, builder.Sources);
        using var root = (ConfigurationRoot)builder.Build();

        Assert.Equal(sources, builder.Sources);
        Assert.IsType<MemoryConfigurationProvider>(root.Providers.First());
    }

    [Fact]
    public async Task A_vault_can_build_the_earlier_sources_to_read_its_own_settings()
    {
        await WriteAsync("/config", Bob);
        var vault = new Vault("{}");
        IConfigurationBuilder builder = AddStored(new ConfigurationBuilder().Add(new Vault(Eve)).Add(vault));
        vault.OnBuild = () => builder.Sources.TakeWhile(source => source != vault)
            .Aggregate(new ConfigurationBuilder().AddInMemoryCollection(), static (own, source) => own.Add(source)).Build();

        using var root = (ConfigurationRoot)builder.Build();

        Assert.Equal("0:Name=bob", Show(root));
    }

    [Fact]
    public void Only_a_source_without_a_copy_adds_a_recorder()
    {
        IConfigurationBuilder builder = new ConfigurationBuilder().AddIniFile("a.ini", true, true).AddXmlFile("a.xml", true, true).AddEnvironmentVariables();

        Assert.Equal(4, AddStored(builder).Sources.Count);
        Assert.IsType<ProviderRecorder>(AddStored(builder.Add(new Vault("{}"))).Sources[4]);
    }

    [Fact]
    public async Task A_recorded_provider_that_reloads_ends_a_conflict()
    {
        await WriteAsync("/config", "{}");
        await File.WriteAllTextAsync(Fallback, EveWithPassword);
        using ConfigurationRoot root = Build(new ConfigurationBuilder().Add(new Vault("{}")).AddJsonFile(Fallback));
        await WriteAsync("/config", Bob);
        await UntilAsync(() => HostConfiguration.FindIn(root).Single().IsStale, "the change is rejected");

        await File.WriteAllTextAsync(Fallback, BobWithRole);
        root.Providers.OfType<JsonConfigurationProvider>().Single().Load();

        await UntilAsync(() => Show(root) == "0:Name=bob 0:Roles:0=own", "the list applies");
    }

    [Fact]
    public async Task Beside_an_unknown_source_defaults_apply_and_a_file_is_still_compared()
    {
        await WriteAsync("/config", Bob);
        await File.WriteAllTextAsync(Fallback, Eve);

        using ConfigurationRoot root = Build(new ConfigurationBuilder().AddJsonFile(Fallback).Add(new Vault("""{"L":[{"Args":{"Key":"x"}}]}""")));

        Assert.Equal("0:Args:Key=x 0:Name=bob", Show(root));
        Assert.Equal("default", root.GetSection("L").Get<User[]>()!.Single().Password);
    }

    [Fact]
    public async Task A_file_provider_keeps_its_type()
    {
        await WriteAsync("/config", Bob);
        await File.WriteAllTextAsync(Fallback, Eve);
        using var folder = new PhysicalFileProvider(Path.GetDirectoryName(Fallback)!);
        var composite = new CompositeFileProvider(folder);
        string name = Path.GetFileName(Fallback);

        using ConfigurationRoot root = Build(new ConfigurationBuilder().AddJsonFile(folder, name, false, false).AddJsonFile(composite, name, false, false));

        IFileProvider?[] files = [.. root.Providers.OfType<FileConfigurationProvider>().Select(static provider => provider.Source.FileProvider)];
        Assert.Equal(folder.Root, ((PhysicalFileProvider)files[0]!).Root);
        Assert.Same(composite, files[1]);
        Assert.Equal("0:Name=bob", Show(root));
    }

    [Fact]
    public async Task The_error_handler_of_a_file_runs_once()
    {
        await WriteAsync("/config", Bob);
        await File.WriteAllTextAsync(Fallback, "{");
        int calls = 0;

        using ConfigurationRoot root = Build(new ConfigurationBuilder().SetFileLoadExceptionHandler(error => error.Ignore = ++calls > 0).AddJsonFile(Fallback));

        Assert.Equal(1, calls);
    }

    [Fact]
    public async Task An_unknown_source_that_comes_later_adds_its_keys()
    {
        await WriteAsync("/config", Bob);
        var vault = new Vault(EveWithPassword);

        using var root = (ConfigurationRoot)new ConfigurationBuilder().AddEnvironmentVariables().AddCommandLine(["--L:0:Role=reader"])
            .Add(Stored("/config")).Add(vault).Build();

        Assert.Equal(("0:Name=eve 0:Password=x 0:Role=reader", 1), (Show(root), vault.Builds));
    }

    [Fact]
    public async Task A_file_that_does_not_reload_counts_as_the_application_read_it()
    {
        await WriteAsync("/config", "{}");
        await File.WriteAllTextAsync(Fallback, """{"L":[{"Name":"eve","Roles":["admin"]}]}""");
        using ConfigurationRoot root = Build(new ConfigurationBuilder().AddJsonFile(Fallback));
        await File.WriteAllTextAsync(Fallback, """{"L":[{"Name":"bob","Roles":["reader"]}]}""");

        await WriteAsync("/config", Bob);
        await UntilAsync(() => root["L:0:Name"] == "bob", "the list applies");
        Assert.Equal(("0:Name=bob", null), (Show(root), root["L:0:Roles:0"]));

        root.Reload();
        Assert.Equal("0:Name=bob 0:Roles:0=reader", Show(root));
    }

    [Fact]
    public async Task An_earlier_root_rejects_a_change_that_would_show_through_a_later_one()
    {
        await WriteAsync("/earlier", "{}");
        await WriteAsync("/config", Bob);
        using ConfigurationRoot root = Build(new ConfigurationBuilder().Add(Stored("/earlier")));

        await WriteAsync("/earlier", """{"A":1,"L:0:Name":"eve","L:0:Password":"x"}""");

        await UntilAsync(() => HostConfiguration.FindIn(root).First().IsStale, "the change is rejected");
        Assert.Equal(("0:Name=bob", null), (Show(root), root["A"]));
    }

    [Fact]
    public async Task A_later_source_can_supply_the_key_of_a_contradicting_element()
    {
        await WriteAsync("/config", Bob);

        using var root = (ConfigurationRoot)new ConfigurationBuilder().AddCommandLine(["--L:0:Name=eve", "--L:0:Password=x"]).Add(Stored("/config"))
            .AddInMemoryCollection([new("L:0:Password", "own")]).Build();

        Assert.Equal("0:Name=bob 0:Password=own", Show(root));
    }

    [Theory]
    [InlineData("{}", Eve, null)]
    [InlineData(Eve, "{}", null)]
    [InlineData(BobWithRole, Eve, null)]
    [InlineData(Eve, BobWithRole, "own")]
    [InlineData(BobWithRole, """{"L":[{"Name":"bob","Roles":["new"]}]}""", "new")]
    public async Task The_first_listener_of_a_file_that_reloads_sees_the_right_element(string before, string after, string? role)
    {
        await WriteAsync("/config", Bob);
        await File.WriteAllTextAsync(Fallback, before);
        using ConfigurationRoot root = Build(new ConfigurationBuilder().AddJsonFile(Fallback));
        await File.WriteAllTextAsync(Fallback, after);
        ConcurrentQueue<string?> seen = [];
        using IDisposable listener = ChangeToken.OnChange(root.GetReloadToken, () => seen.Enqueue(root["L:0:Roles:0"]));

        root.Providers.First().Load();

        Assert.Equal(role, seen.First());
    }

    [Fact]
    public async Task A_key_stays_hidden_between_the_load_of_the_copy_and_that_of_the_file()
    {
        await WriteAsync("/config", Bob);
        await File.WriteAllTextAsync(Fallback, Eve);
        using ConfigurationRoot root = Build(new ConfigurationBuilder().AddJsonFile(Fallback));
        await File.WriteAllTextAsync(Fallback, "{}");
        FileConfigurationSource source = ((FileConfigurationProvider)root.Providers.First()).Source;

        source.FileProvider!.GetFileInfo(source.Path!);

        Assert.Empty(root.GetSection("L:0:Roles").GetChildren());
        Assert.Null(root["L:0:Roles:0"]);
    }

    [Fact]
    public async Task A_second_build_does_not_change_the_first()
    {
        await WriteAsync("/config", Bob);
        await File.WriteAllTextAsync(Fallback, BobWithRole);
        IConfigurationBuilder builder = new ConfigurationBuilder().AddJsonFile(Fallback);
        using ConfigurationRoot first = Build(builder);
        await File.WriteAllTextAsync(Fallback, Eve);

        using var second = (ConfigurationRoot)builder.Build();

        Assert.Equal(("0:Name=bob 0:Roles:0=own", "0:Name=bob"), (Show(first), Show(second)));
    }

    [Fact]
    public async Task A_file_source_that_reads_by_itself_is_compared()
    {
        await WriteAsync("/config", Bob);

        using ConfigurationRoot root = Build(new ConfigurationBuilder().Add(new OwnFile { Path = "own" }));

        Exception conflict = Assert.Throws<InvalidOperationException>(() => root["L:0:Password"]);

        Assert.Contains("'L:0:Password'", conflict.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_watched_file_reloads_and_ends_a_conflict()
    {
        await WriteAsync("/config", "{}");
        await File.WriteAllTextAsync(Fallback, """{"L":[{"Name":"eve","Password":"x"}]}""");
        using ConfigurationRoot root = Build(new ConfigurationBuilder().AddJsonFile(Fallback, optional: false, reloadOnChange: true));
        await WriteAsync("/config", Bob);
        await UntilAsync(() => HostConfiguration.FindIn(root).Single().IsStale, "the change is rejected");

        await File.WriteAllTextAsync(Fallback, """{"A":1}""");

        await UntilAsync(() => (root["A"], Show(root)) == ("1", "0:Name=bob"), "the list applies");
    }

    [Fact]
    public async Task A_started_host_compares_with_the_real_providers()
    {
        await WriteAsync("/config", Bob);
        using IHost host = new HostBuilder().ConfigureAppConfiguration(builder => builder.AddInMemoryCollection().Add(Stored("/config")))
            .ConfigureServices(static services => services.AddCoordinationLiveOptions()).Build();
        await host.StartAsync();
        var root = (ConfigurationRoot)host.Services.GetRequiredService<IConfiguration>();

        root.Providers.SkipLast(1).Last().Set("L:0:Name", "eve");
        root.Providers.SkipLast(1).Last().Set("L:0:Password", "x");

        Assert.Equal(("0:Name=bob", null), (Show(root), root["L:0:Password"]));
    }

    private static string Show(IConfiguration configuration) => string.Join(' ', configuration.GetSection("L").AsEnumerable(makePathsRelative: true)
        .Where(static pair => !string.IsNullOrEmpty(pair.Value)).Select(static pair => $"{pair.Key}={pair.Value}").Order(StringComparer.Ordinal));

    private async Task<string> WriteSecretAsync(string name, string value)
    {
        string folder = Directory.CreateDirectory(Fallback + ".secrets").FullName;
        await File.WriteAllTextAsync(Path.Combine(folder, name), value);
        return folder;
    }

    private ConfigurationRoot Build(IConfigurationBuilder builder) => (ConfigurationRoot)AddStored(builder).Build();

    private IConfigurationBuilder AddStored(IConfigurationBuilder builder) => builder.AddCoordination(Server.ConnectionString, "/config", Configure);

    private CoordinationConfigurationSource Stored(string root)
    {
        var source = new CoordinationConfigurationSource { ConnectionString = Server.ConnectionString, Root = root };
        Configure(source);
        return source;
    }

    /// <summary>The sources share a client, because a builder does not dispose the providers of a build that fails.</summary>
    private void Configure(CoordinationConfigurationSource source) => (source.Layout, source.ConnectTimeout, source.ReloadDelay, source.Dependencies.SharedClient) =
        (ConfigurationLayout.JsonDocument, Hang.Limit, TimeSpan.Zero, Writer);

    private sealed class OwnFile : FileConfigurationSource
    {
        public override IConfigurationProvider Build(IConfigurationBuilder builder)
        {
            EnsureDefaults(builder);
            return new Vault(EveWithPassword).Build(builder);
        }
    }

    private sealed class ManualFiles(string root) : PhysicalFileProvider(root), IFileProvider
    {
        public ConfigurationReloadToken Changed { get => field.HasChanged ? field = new() : field; } = new();

        IChangeToken IFileProvider.Watch(string filter) => Changed;
    }

    private sealed class User
    {
        public string? Password { get; set; } = "default";
    }
}
