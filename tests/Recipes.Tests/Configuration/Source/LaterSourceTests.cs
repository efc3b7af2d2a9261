using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Configuration.Memory;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes.Tests;

/// <summary>A source on a builder loads before the sources that follow it, and rejects a list only if none of them supplies the hidden keys.</summary>
public sealed class LaterSourceTests : HostFixture
{
    private const string Bob = """{"A":"1","L":[{"Name":"bob"}],"Other":["a"]}""";
    private const string Secret = """{"L:0:Password":"secret"}""";

    public static TheoryData<bool> Builders => [true, false];

    [Theory]
    [InlineData(true, "x", false)]
    [InlineData(true, "x", true)]
    [InlineData(true, "", false)]
    [InlineData(false, "x", false)]
    [InlineData(false, "x", true)]
    [InlineData(false, "", false)]
    public async Task A_later_vault_supplies_the_key_at_the_start_and_after_a_change(bool isManager, string local, bool isOptional)
    {
        await WriteAsync("/config", Bob);

        using Built built = Build(AddStored(WithEve(isManager, local), source => source.Optional = isOptional).Add(new Vault(Secret)));
        Assert.Equal(("1", "bob/secret"), (built.Root["A"], UserIn(built.Root)));

        await WriteAsync("/config", """{"L":[{"Name":"amy"}]}""");
        await UntilAsync(() => UserIn(built.Root) == "amy/secret", "the new name applies");
    }

    [Theory]
    [MemberData(nameof(Builders))]
    public async Task A_later_root_supplies_the_key(bool isManager)
    {
        await WriteAsync("/config", Bob);
        await WriteAsync("/secrets", Secret);

        using Built built = Build(AddStored(AddStored(WithEve(isManager)).Add(new Vault("{}")), static source => source.Root = "/secrets"));

        Assert.Equal("bob/secret", UserIn(built.Root));
    }

    [Fact]
    public async Task Other_keys_can_be_read_before_the_vault_is_added()
    {
        await WriteAsync("/config", Bob);
        using Built built = Build(AddStored(WithEve(isManager: true)));

        Assert.Equal(("1", "a"), (built.Root["A"], built.Root.GetSection("Other").Get<string[]>()!.Single()));
        Assert.Equal("1", built.Root.Get<WithoutList>()!.A);
        ((IConfigurationBuilder)built.Root).Add(new Vault(Secret));

        Assert.Equal("bob/secret", UserIn(built.Root));
    }

    [Theory]
    [InlineData(true, "x")]
    [InlineData(true, "")]
    [InlineData(false, "x")]
    [InlineData(false, "")]
    public async Task Without_the_key_a_required_list_cannot_be_read_until_it_is_corrected(bool isManager, string local)
    {
        await WriteAsync("/config", Bob);
        using Built built = Build(AddStored(WithEve(isManager, local)).Add(new Vault("{}")));

        AssertRefuses(() => UserIn(built.Root));
        AssertRefuses(() => built.Root["L:0:Password"]);

        await WriteAsync("/config", """{"A":"2","L":[{"Name":"bob","Password":"own"}]}""");
        await UntilAsync(() => built.Root["A"] == "2", "the change applies");
        Assert.Equal("bob/own", UserIn(built.Root));
    }

    [Fact]
    public async Task A_provider_that_is_rebuilt_still_checks_its_list()
    {
        await WriteAsync("/config", Bob);
        using Built built = Build(AddStored(WithEve(isManager: true)).AddInMemoryCollection());

        ((IConfigurationBuilder)built.Root).Sources.Insert(0, new MemoryConfigurationSource());

        AssertRefuses(() => UserIn(built.Root));
    }

    [Theory]
    [MemberData(nameof(Builders))]
    public async Task Without_the_key_an_optional_source_never_mixes_stored_and_local_values(bool isManager)
    {
        await WriteAsync("/config", Bob);
        using Built built = Build(AddStored(WithEve(isManager), static source => source.Optional = true).Add(new Vault("{}")));
        await using ServiceProvider services = new ServiceCollection().AddCoordinationLiveOptions().Configure<Settings>(built.Root).BuildServiceProvider();

        AssertRefuses(built.Root.Get<Settings>);
        AssertRefuses(() => services.GetRequiredService<IOptions<Settings>>().Value);

        Assert.Equal("1", built.Root["A"]);
    }

    [Fact]
    public async Task A_builder_can_be_built_to_read_the_address_of_the_vault()
    {
        await WriteAsync("/config", Bob);
        IConfigurationBuilder builder = AddStored(WithEve(isManager: false));
        using Built interim = Build(builder);
        Assert.Equal("1", interim.Root["A"]);

        using Built built = Build(builder.Add(new Vault(Secret)));

        Assert.Equal("bob/secret", UserIn(built.Root));
    }

    [Fact]
    public async Task A_dictionary_does_not_silently_lose_such_a_list()
    {
        await WriteAsync("/config", """{"Teams":{"red":[{"Name":"bob"}]}}""");

        using Built built = Build(AddStored(new ConfigurationBuilder().AddCommandLine(["--Teams:red:0:Name=eve", "--Teams:red:0:Password=x"])));

        Assert.Throws<InvalidOperationException>(built.Root.GetSection("Teams").Get<Dictionary<string, User[]>>);
    }

    [Theory]
    [MemberData(nameof(Builders))]
    public async Task A_list_from_the_fallback_file_needs_the_key_too(bool isManager)
    {
        await WriteAsync("/config", Bob);
        Assert.Equal("bob/secret", Start(Secret));
        await WriteAsync("/config", "not JSON");

        Assert.Equal("bob/secret", Start(Secret));
        AssertRefuses(() => Start("{}"));

        string Start(string vault)
        {
            using Built built = Build(AddStored(WithEve(isManager), source => source.FallbackFile = Fallback).Add(new Vault(vault)));
            return UserIn(built.Root);
        }
    }

    [Theory]
    [InlineData(Secret, false)]
    [InlineData(Secret, true)]
    [InlineData("{}", false)]
    [InlineData("{}", true)]
    public async Task A_host_checks_a_list_that_nothing_has_read(string vault, bool hasHostedSource)
    {
        await WriteAsync("/config", Bob);
        await WriteAsync("/hosted", "");
        HostApplicationBuilder builder = hasHostedSource ? NewBuilder(Server.ConnectionString, "/hosted") : Host.CreateEmptyApplicationBuilder(null);
        using ConfigurationManager configuration = builder.Configuration;
        AddStored(AddEve(configuration, "x")).Add(new Vault(vault));
        builder.Services.AddCoordinationLiveOptions();

        if (vault == Secret)
            Assert.Equal("bob/secret", await StartAsync(UserIn));
        else
            Assert.Matches("'L:0:Password'", (await Assert.ThrowsAsync<InvalidOperationException>(() => StartAsync(static root => root["A"]))).Message);

        async Task<string?> StartAsync(Func<IConfiguration, string?> read)
        {
            using IHost host = builder.Build();
            await host.StartAsync();
            return read(configuration);
        }
    }

    [Fact]
    public async Task A_later_vault_can_build_the_earlier_sources_with_the_same_builder()
    {
        await WriteAsync("/config", Bob);
        IConfigurationBuilder builder = AddStored(WithEve(isManager: false));
        var vault = new Vault(Secret);
        vault.OnBuild = () => new ConfigurationRoot([.. builder.Sources.TakeWhile(source => source != vault).Select(source => source.Build(builder))]).Dispose();
        IConfigurationSource[] sources = [.. builder.Add(vault).Sources];

        using Built built = Build(builder);

        Assert.Equal("bob/secret", UserIn(built.Root));
        Assert.Equal(sources, builder.Sources);
    }

    private static void AssertRefuses(Func<object?> read) =>
        Assert.Contains("'L:0:Password'", Assert.Throws<InvalidOperationException>(read).Message, StringComparison.Ordinal);

    private static string UserIn(IConfiguration configuration) => configuration.GetSection("L").Get<User[]>()!.Single().ToString();

    private static IConfigurationBuilder WithEve(bool isManager, string password = "x") =>
        AddEve(isManager ? new ConfigurationManager() : new ConfigurationBuilder(), password);

    private static IConfigurationBuilder AddEve(IConfigurationBuilder builder, string password) =>
        builder.AddInMemoryCollection([new("L:0:Name", "eve"), new("L:0:Password", password)]);

    private static Built Build(IConfigurationBuilder builder) => new(builder.Build());

    private IConfigurationBuilder AddStored(IConfigurationBuilder builder, Action<CoordinationConfigurationSource>? configure = null) =>
        builder.AddCoordination(Server.ConnectionString, "/config", source =>
        {
            (source.Layout, source.ConnectTimeout, source.ReloadDelay) = (ConfigurationLayout.JsonDocument, Hang.Limit, TimeSpan.Zero);
            source.Dependencies.SharedClient = Writer;
            configure?.Invoke(source);
        });

    private sealed record Built(IConfigurationRoot Root) : IDisposable
    {
        public void Dispose() => ((IDisposable)Root).Dispose();
    }

    private class WithoutList
    {
        public string? A { get; set; }
    }

    private sealed class Settings : WithoutList
    {
        public List<User> L { get; } = [];
    }

    private sealed class User
    {
        public string? Name { get; set; }

        public string? Password { get; set; } = "default";

        public override string ToString() => $"{Name}/{Password}";
    }
}
