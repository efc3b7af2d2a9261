using System.ComponentModel.DataAnnotations;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Configuration.Memory;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes.Tests;

public sealed class OptionsCheckTests : HostFixture
{
    [Theory]
    [InlineData("plain", "Prices:Vat", "hunter2%", "'Prices:Vat'")]
    [InlineData("section", "Prices:Vat", "hunter2%", "'Prices:Vat'")]
    [InlineData("plain", "Prices:Vat", "101", "Vat is invalid.")]
    [InlineData("plain", "Prices:Retry:Count", "999", "Retry:Count is invalid.")]
    [InlineData("live", "Prices:Retry:Count", "999", "Retry:Count is invalid.")]
    [InlineData("live", "Prices:Steps:0:Count", "999", "Steps:0:Count is invalid.")]
    [InlineData("live", "Prices:Regions:eu:Next:Count", "999", "Regions:eu:Next:Count is invalid.")]
    [InlineData("plain", "Logging:LogLevel:Shop", "hunter2", "Logging:LogLevel:Shop is not a log level.")]
    public async Task Rejected_value_reaches_neither_the_options_nor_the_next_instance(string style, string key, string value, string reason)
    {
        await SetAsync("Prices:Vat", "19");
        using IHost host = Build(style);
        await host.StartAsync();
        _ = host.Services.GetRequiredService<IOptionsFactory<Prices>>().Create("");

        await SetAsync(key, value);

        Assert.Contains(reason, (await SettledAsync()).Reason, StringComparison.Ordinal);
        Assert.Equal((value, HealthStatus.Degraded), (ConfigurationOf(host)[key], await HealthAsync(host)));
        Assert.Equal(["19"], Saved().Values);
        Assert.DoesNotContain("hunter2", Assert.Single(Log.Problems()), StringComparison.Ordinal);
        using IHost next = Build(style);
        await next.StartAsync();
        Assert.All([.. EveryViewOf(host), .. EveryViewOf(next)], static (Prices prices) => Assert.Equivalent(new Prices { Vat = 19 }, prices, strict: true));

        static Prices[] EveryViewOf(IHost host)
        {
            using IServiceScope scope = host.Services.CreateScope();
            IServiceProvider s = scope.ServiceProvider;
            Assert.NotNull(Current<LoggerFilterOptions>(host));
            return [Current<Prices>(host), s.GetRequiredService<IOptions<Prices>>().Value, s.GetRequiredService<IOptionsSnapshot<Prices>>().Value];
        }
    }

    [Theory]
    [InlineData("plain")]
    [InlineData("live")]
    public async Task Nested_violation_at_startup_only_warns_and_blocks_no_other_change(string style)
    {
        await SetAsync("Prices:Retry:Count", "999");
        using IHost host = Build(style);
        await host.StartAsync();

        await SetAsync("Prices:Vat", "21");
        Assert.Contains("Retry:Count is invalid.", Assert.Single((await SettledAsync()).Warnings).Message, StringComparison.Ordinal);
        await SetAsync("Prices:Retry:Count", "998");

        Assert.Equal(RolloutState.Rejected, (await SettledAsync()).State);
        Assert.Equal((21, 999), (Current<Prices>(host).Vat, Current<Prices>(host).Retry.Count));
    }

    [Fact]
    public async Task Scopes_do_not_share_an_options_object_while_a_change_is_rejected()
    {
        await SetAsync("Prices:Vat", "19");
        using IHost host = BuildHost(static builder => builder.Services.AddScoped<Retry>().AddOptions<Prices>("eu")
            .BindConfiguration("Prices").Configure<Retry>(static (prices, own) => prices.Retry = own));
        using (IServiceScope first = host.Services.CreateScope())
            first.ServiceProvider.GetRequiredService<IOptionsSnapshot<Prices>>().Get("eu");

        await SetAsync("Prices:Vat", "21%");

        Assert.Equal(RolloutState.Rejected, (await SettledAsync()).State);
        using IServiceScope scope = host.Services.CreateScope();
        Prices prices = scope.ServiceProvider.GetRequiredService<IOptionsSnapshot<Prices>>().Get("eu");
        Assert.Equal((19, scope.ServiceProvider.GetRequiredService<Retry>()), (prices.Vat, prices.Retry));
    }

    [Theory]
    [InlineData("Prices:Vatt", "hunter2", "'Prices:Vatt' matches no property of Prices. Did you mean 'Prices:Vat'?")]
    [InlineData("Prices:Steps:0:Cuont", "1", "Did you mean 'Prices:Steps:0:Count'?")]
    [InlineData("Overridden", "hunter2", "a later source overrides it")]
    [InlineData("Countries:0", "hunter2", "also has 'Countries:1'")]
    [InlineData("Countries", "", "also has 'Countries:0'")]
    [InlineData("Prices:Timeout", "30", "number of days")]
    [InlineData("Prices:Timeout", "24:00:00", "number of days")]
    [InlineData("Prices:Day", "9", "not a member of DayOfWeek")]
    [InlineData("Prices:Day", "Monday, Tuesday", "only one")]
    [InlineData("Prices:From", "01.02.2030", "month first")]
    [InlineData("Prices:Factor", "1e999", "infinity")]
    [InlineData("Prices:Address", "hunter2:8080", "scheme")]
    [InlineData("Prices:Name", "hunter2\n", "line break")]
    [InlineData("Prices:Name", "\"hunter2\"", "quotation marks")]
    [InlineData("Prices:Vat", null, "is null")]
    [InlineData("Prices:Fixed", "2", "no public setter")]
    [InlineData("Prices:Defaults:0", "2", "already have")]
    [InlineData("Prices:Steps:0:Count", "hunter2", "drops its element", false)]
    [InlineData("Prices:Steps", "hunter2", "must be a section", false)]
    [InlineData("Prices", "{\"Vat\":21}", "must be a section", false)]
    [InlineData("Prices:Vat:Eu", "21", "must be a single value", false)]
    [InlineData("Prices:Codes:many", "1", "its name is not an Int32", false)]
    public async Task Change_without_its_intended_effect_warns_without_the_value(string key, string? value, string warning, bool liveAccepts = true)
    {
        await SetAsync(key, value);
        using IHost plain = Build("plain");
        using IHost? live = liveAccepts ? Build("live") : null;
        await plain.StartAsync();

        IReadOnlyList<ConfigurationInstance> instances = [];
        await RecipeFixture.UntilAsync(
            async () => (instances = await ConfigurationRollout.GetInstancesAsync(Writer, "/config")).All(static i => i.Warnings.Count > 0), "all warn");

        Assert.Equal(liveAccepts ? 2 : 1, instances.Count(static instance => instance.State == RolloutState.Applied));
        Assert.All(instances, instance => Assert.Contains(warning, Assert.Single(instance.Warnings).Message, StringComparison.Ordinal));
        Assert.Equal(instances.Count, Log.Problems().Count(line => line.Contains(warning, StringComparison.Ordinal)));
        Assert.DoesNotContain("hunter2", Log.Text(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("plain")]
    [InlineData("live")]
    public async Task Ordinary_values_cause_no_warning(string style)
    {
        await WriteAsync("/config", "");
        using IHost host = Build(style, static builder => builder.Services.AddOptions<Retry>().BindConfiguration("Prices:Other:Retry"));
        await host.StartAsync();
        string[] pairs =
        [
            "Prices:Password=x", "Prices:Clamped=200",
            "prices:vat=21", "Prices:Timeout=1.00:00:00", "Prices:Day=friday", "Prices:From=2030-02-01", "Prices:Address=https://shop.example",
            "Prices:Steps:0:Count=1", "Prices:Regions:eu:Count=2", "Prices:Codes:404=3", "Prices:Other:Retry:Count=4", "Prices:Free:Any:Key=5",
            "Countries:0=NL", "Countries:1=BE", "Overridden=later", "ConnectionStrings:Db=x", "Logging:Console:LogLevel:Shop=Debug",
        ];
        foreach (string[] pair in pairs.Select(static pair => pair.Split('=')))
            await SetAsync(pair[0], pair[1]);

        ConfigurationInstance instance = await SettledAsync();

        Assert.Empty(instance.Warnings);
        Assert.Equal((RolloutState.Applied, 21), (instance.State, Current<Prices>(host).Vat));
    }

    [Fact]
    public async Task Setup_that_needs_a_service_does_not_run_before_the_application_is_ready()
    {
        await SetAsync("Prices:Vat", "19");
        bool isMigrated = false;
        using IHost host = Build("plain", builder => builder.Services
            .AddSingleton(_ => new Lazy<string>(() => isMigrated ? "shop" : throw new IOException("No such table.")))
            .AddOptions<Prices>().Configure<Lazy<string>>(static (prices, table) => prices.Name = table.Value)
            .Validate(static prices => prices.Name is not null));
        await SettledAsync();

        isMigrated = true;
        await host.StartAsync();

        Assert.Equal("shop", Current<Prices>(host).Name);
        Assert.Empty(Log.Problems());
    }

    [Theory]
    [InlineData("21%")]
    [InlineData("101")]
    public async Task Options_whose_setup_needs_a_service_start_from_the_fallback_file(string invalid)
    {
        await File.WriteAllTextAsync(Fallback, """{"Prices:Vat":"19"}""");
        await SetAsync("Prices:Vat", invalid);
        using IHost host = Build("plain", static builder => builder.Services.AddOptions<Prices>()
            .Configure<IHostEnvironment>(static (prices, environment) => prices.Name = environment.ApplicationName));
        Assert.Equal(RolloutState.Unknown, Assert.Single(await ConfigurationRollout.GetInstancesAsync(Writer, "/config")).State);

        await host.StartAsync();

        Assert.Equal((19, "shop"), (Current<Prices>(host).Vat, Current<Prices>(host).Name));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Failing_dependency_of_setup_code_rejects_no_unrelated_change(bool isDown)
    {
        await SetAsync("Prices:Vat", "19");
        using IHost host = Build("section", builder => builder.Services.PostConfigure<Prices>(
            prices => prices.Name = isDown ? throw new IOException($"Request {Guid.NewGuid()} failed.") : "shop"));
        await host.StartAsync();
        host.Services.GetRequiredService<IOptionsMonitor<Prices>>();

        isDown = true;
        await SetAsync("Banner", "Sale");

        ConfigurationInstance instance = await SettledAsync();
        Assert.Equal(RolloutState.Applied, instance.State);
        Assert.Contains(nameof(IOException), Assert.Single(instance.Warnings).Message, StringComparison.Ordinal);
        Assert.Equal("Sale", Saved()["Banner"]);
    }

    [Fact]
    public async Task Violations_that_the_host_started_with_can_be_fixed_one_at_a_time()
    {
        await SetAsync("Prices:Vat", "101");
        using IHost host = Build("section", static builder => builder.Services.AddOptions<Prices>()
            .ValidateDataAnnotations().Validate(static prices => prices.Name is not null, "Name is missing."));
        await host.StartAsync();
        Assert.Throws<OptionsValidationException>(() => Current<Prices>(host));

        await SetAsync("Prices:Vat", "21");

        ConfigurationInstance instance = await SettledAsync();
        Assert.Equal(RolloutState.Applied, instance.State);
        Assert.Contains("Name is missing.", Assert.Single(instance.Warnings).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Misspelled_key_is_found_if_the_binder_skips_a_complex_property()
    {
        await WriteAsync("/config", "");
        using IHost host = BuildHost(static builder => builder.AddLiveOptions<Retry>(
            "Retry", static (section, retry) => retry.Count = section.GetValue<int>("Count")));

        await SetAsync("Retry:Cuont", "1");

        Assert.Contains("Did you mean 'Retry:Count'?", Assert.Single((await SettledAsync()).Warnings).Message, StringComparison.Ordinal);
    }

    private Task<ConfigurationCommit> SetAsync(string key, string? value) => new ConfigurationWriter(Writer, "/config").SetAsync(key, value);

    private async Task<ConfigurationInstance> SettledAsync() =>
        Assert.Single(await (await ConfigurationRollout.BeginAsync(Writer, "/config")).WaitAsync(Hang.Limit));

    private IHost Build(string style, Action<ICoordinationBuilder>? add = null)
    {
        if (style == "live")
            add += static builder => builder.AddLiveOptions<Prices>("Prices");
        HostApplicationBuilder builder = NewBuilder(Server.ConnectionString, "/config", add, source => source.FallbackFile = Fallback);
        builder.Configuration.Sources.Insert(0, new MemoryConfigurationSource { InitialData = [new("Countries:0", "DE"), new("Countries:1", "IT")] });
        builder.Configuration.AddInMemoryCollection([new("Overridden", "later")]);
        builder.Logging.AddConfiguration(builder.Configuration.GetSection("Logging"));
        if (style == "plain")
            builder.Services.AddOptions<Prices>().BindConfiguration("Prices").ValidateDataAnnotations().ValidateOnStart();
        if (style == "section")
            builder.Services.Configure<Prices>(builder.Configuration.GetSection("Prices"));
        builder.Services.PostConfigure<Prices>(static prices => prices.Clamped = Math.Min(prices.Clamped, 100));
        return builder.Build();
    }

    public sealed class Prices
    {
        [Range(0, 100)]
        public int Vat { get; set; }

        public int Fixed { get; } = 1;

        public int Clamped { get; set; }

        public double Factor { get; set; }

        public string? Name { get; set; }

        public TimeSpan? Timeout { get; set; }

        public DayOfWeek Day { get; set; }

        public DateTime From { get; set; }

        public Uri? Address { get; set; }

        public Retry Retry { get; set; } = new();

        public List<Retry> Steps { get; } = [];

        public int[] Defaults { get; set; } = [1];

        public Dictionary<string, Retry> Regions { get; } = [];

        public Dictionary<int, int> Codes { get; } = [];

        public object? Free { get; set; }
    }

    public sealed class Retry
    {
        [Range(0, 10)]
        public int Count { get; set; }

        public Retry? Next { get; set; }
    }
}
