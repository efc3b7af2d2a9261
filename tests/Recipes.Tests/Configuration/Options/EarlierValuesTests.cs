using System.ComponentModel.DataAnnotations;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes.Tests;

/// <summary>An earlier value is used only by options that reject the current one, and the instance reports that.</summary>
public sealed class EarlierValuesTests : HostFixture
{
    private readonly ObservedTimeProvider _time = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Deleted_key_is_gone_for_plain_options_also_after_a_restart(bool isDeletedWhileDown)
    {
        await StoreAsync("""{"Shop":{"Key":"secret","Vat":19}}""");
        using (IHost host = await StartAsync())
        {
            Assert.Equal("secret", Request(host).Key);
            if (!isDeletedWhileDown)
            {
                Assert.Equal(RolloutState.Applied, await ChangeAsync("""{"Shop":{"Vat":19}}"""));
                Assert.Throws<OptionsValidationException>(() => Request(host));
            }
        }

        await StoreAsync("""{"Shop":{"Vat":19}}""");
        using IHost next = await StartAsync();

        Assert.Throws<OptionsValidationException>(() => Request(next));
        Assert.Equal(HealthStatus.Healthy, await HealthAsync(next));
        Assert.DoesNotContain("secret", await File.ReadAllTextAsync(Fallback), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"Shop":{"Key":"k","Vat":"21%"}}""", RolloutState.Rejected)]
    [InlineData("""{"Shop":{"Key":"k","Vat":101}}""", RolloutState.Rejected)]
    [InlineData("""{"Shop":{"Key":null,"Vat":19,"Admins":["a"]}}""", RolloutState.Applied)]
    public async Task Invalid_value_brings_back_no_key_that_the_same_change_removed(string change, RolloutState state)
    {
        await StoreAsync("""{"Shop":{"Key":"k","Vat":19,"Admins":["a"]}}""");
        using IHost host = await StartAsync();
        Assert.Single(Current<Shop>(host).Admins);

        Assert.Equal(state, await ChangeAsync(change));

        Assert.ThrowsAny<Exception>(() => Current<Shop>(host));
        Assert.Equal(state == RolloutState.Rejected, Log.Text().Contains("A key was removed too", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Deleted_key_does_not_return_when_it_is_stored_again_with_an_invalid_value()
    {
        await StoreAsync("""{"Shop":{"Key":"secret"}}""");
        using IHost host = await StartAsync();
        Request(host);
        await ChangeAsync("""{"Other":1}""");

        await ChangeAsync("""{"Shop":{"Key":""}}""");

        Assert.Throws<OptionsValidationException>(() => Request(host));
    }

    [Fact]
    public async Task Key_that_an_earlier_change_removed_does_not_prevent_falling_back()
    {
        await StoreAsync("""{"Shop":{"Key":"k","Vat":19,"Admins":["a"]}}""");
        using IHost host = await StartAsync();
        Request(host);
        await ChangeAsync("""{"Shop":{"Key":"k","Vat":20}}""");

        Assert.Equal(RolloutState.Rejected, await ChangeAsync("""{"Shop":{"Key":"k","Vat":"21%"}}"""));

        Assert.Equal((20, 0), (Request(host).Vat, Request(host).Admins.Count));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Live_and_ValidateOnStart_options_outlive_a_deleted_key_and_report_it(bool isLive)
    {
        await StoreAsync("""{"Shop":{"Key":"secret"}}""");
        using (IHost host = await StartAsync(Add))
        {
            Assert.Equal(RolloutState.Rejected, await ChangeAsync("""{"Other":1}"""));
            Assert.Equal("secret", Request(host).Key);
        }

        using IHost next = Build(Add);
        Assert.Equal("secret", Request(next).Key);
        await next.StartAsync();

        Assert.Equal(("secret", HealthStatus.Degraded, null), (Current<Shop>(next).Key, await HealthAsync(next), ConfigurationOf(next)["Shop:Key"]));

        void Add(OptionsBuilder<Shop> options) => _ = isLive ? options.Services.AddCoordination().AddLiveOptions<Shop>("Shop") : (object)options.ValidateOnStart();
    }

    [Fact]
    public async Task Before_the_host_starts_only_the_name_with_ValidateOnStart_outlives_a_deleted_key()
    {
        await File.WriteAllTextAsync(Fallback, """{"Shop:Key":"plain","Mail:Key":"validated"}""");
        await StoreAsync("""{"Other":1}""");
        using IHost host = Build(static options => options.Services.AddOptions<Shop>("mail").BindConfiguration("Mail").ValidateDataAnnotations().ValidateOnStart());

        // The host creates its hosted services before it validates options.
        Assert.Equal("validated", host.Services.GetRequiredService<IOptionsMonitor<Shop>>().Get("mail").Key);
        Assert.Throws<OptionsValidationException>(() => Request(host));
        await host.StartAsync();

        Assert.Equal(HealthStatus.Degraded, await HealthAsync(host));
    }

    [Fact]
    public async Task Timeout_on_a_new_value_is_retried_and_never_answered_with_the_old_one()
    {
        await File.WriteAllTextAsync(Fallback, """{"Shop:Key":"old"}""");
        await StoreAsync("""{"Shop":{"Key":"new"}}""");
        bool isDown = true;
        using IHost host = await StartAsync(options => options.PostConfigure(shop => _ = isDown && shop.Key == "new" ? throw new TimeoutException() : 0));
        IOptions<Shop> once = host.Services.GetRequiredService<IOptions<Shop>>();
        Assert.Throws<TimeoutException>(() => once.Value);
        Assert.Throws<TimeoutException>(() => Current<Shop>(host));

        isDown = false;

        await _time.AdvanceUntilAsync(TimeSpan.FromSeconds(1), () => Record.Exception(() => Current<Shop>(host)) is null, "the monitor is refreshed");
        Assert.Equal(("new", "new"), (once.Value.Key, Current<Shop>(host).Key));
    }

    [Fact]
    public async Task Fallback_file_holds_no_replaced_or_deleted_value()
    {
        await StoreAsync("""{"Db":"0","Deleted":"0"}""");
        for (int i = 1; i <= 3; i++)
        {
            using IHost host = await StartAsync();
            await ChangeAsync($$"""{"Db":"{{i}}"}""");
        }

        Assert.Equal("""{":added::owner":"/configinPRODUCTION","Db":"3"}""", string.Concat((await File.ReadAllTextAsync(Fallback)).Where(static c => !char.IsWhiteSpace(c))));
    }

    [Fact]
    public async Task At_startup_only_the_options_that_reject_a_value_read_the_file()
    {
        await File.WriteAllTextAsync(Fallback, """{"Shop:Key":"old","Logging:LogLevel:A":"Debug"}""");
        await StoreAsync("""{"Shop":{"Key":"new"},"Logging":{"LogLevel":{"A":"Dbug"}}}""");

        using IHost host = await StartAsync();

        Assert.Equal(("new", "new"), (ConfigurationOf(host)["Shop:Key"], Request(host).Key));
        Assert.True(host.Services.GetRequiredService<ILoggerFactory>().CreateLogger("A").IsEnabled(LogLevel.Debug));
        Assert.Equal((RolloutState.Rejected, "old"), (await SettledAsync(), Saved()["Shop:Key"]));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Fallback_file_is_written_only_after_ValidateOnStart_has_passed(bool passes)
    {
        await StoreAsync("""{"Shop":{"Key":"k"}}""");
        using IHost host = Build(options => options.Validate(_ => passes).ValidateOnStart());
        await ChangeAsync("""{"Shop":{"Key":"l"}}""");
        Assert.False(File.Exists(Fallback));

        Exception? error = await Record.ExceptionAsync(() => host.StartAsync());
        await Task.Run(HostConfiguration.FindIn(ConfigurationOf(host)).Single().Review);

        Assert.Equal((passes, passes), (error is null, File.Exists(Fallback)));
    }

    [Fact]
    public async Task Host_without_ValidateOnStart_updates_the_file_although_it_never_starts()
    {
        await File.WriteAllTextAsync(Fallback, """{"Db":"old"}""");
        await StoreAsync("""{"Db":"new","Shop":{"Key":"k"}}""");

        using IHost host = Build(static options => options.Services.AddCoordination().AddLiveOptions<Shop>("Shop"));

        Assert.Equal(("new", RolloutState.Applied), (Saved()["Db"], await SettledAsync()));
    }

    [Fact]
    public async Task Host_that_never_starts_saves_the_values_that_all_its_ValidateOnStart_options_have_passed()
    {
        await File.WriteAllTextAsync(Fallback, """{"Db":"old"}""");
        await StoreAsync("""{"Db":"new","Mail":{"Vat":1}}""");
        using IHost host = BuildHost(
            static builder => builder.Services
                .AddOptions<Shop>("mail").BindConfiguration("Mail").Validate(static shop => shop.Vat < 100).ValidateOnStart().Services
                .AddOptions<Shop>("library").ValidateOnStart(),
            source => (source.FallbackFile, source.Layout, source.ReloadDelay, source.Dependencies.Time) = (Fallback, ConfigurationLayout.JsonDocument, TimeSpan.Zero, _time));
        IOptionsFactory<Shop> factory = host.Services.GetRequiredService<IOptionsFactory<Shop>>();

        factory.Create("mail");
        await Task.Run(HostConfiguration.FindIn(ConfigurationOf(host)).Single().Review);
        Assert.Equal("old", Saved()["Db"]);

        // Windows refuses to replace a file that is being read, and the retry would wait for the fake clock.
        long oldLength = new FileInfo(Fallback).Length;
        factory.Create("library");
        await UntilAsync(() => new FileInfo(Fallback).Length != oldLength, "the values are saved");
        Assert.Equal("new", Saved()["Db"]);

        await ChangeAsync("""{"Db":"unchecked","Mail":{"Vat":101}}""");
        Assert.Equal("new", Saved()["Db"]);
    }

    private static Shop Request(IHost host)
    {
        using IServiceScope scope = host.Services.CreateScope();
        return scope.ServiceProvider.GetRequiredService<IOptionsSnapshot<Shop>>().Value;
    }

    private Task StoreAsync(string json) => WriteAsync("/config", json);

    private async Task<RolloutState> ChangeAsync(string json)
    {
        await StoreAsync(json);
        return await SettledAsync();
    }

    private async Task<RolloutState> SettledAsync()
    {
        Task<IReadOnlyList<ConfigurationInstance>> settled = (await ConfigurationRollout.BeginAsync(Writer, "/config")).WaitAsync(Hang.Limit);
        await _time.AdvanceUntilAsync(settled, StatusReporter.Interval);
        return Assert.Single(await settled).State;
    }

    private async Task<IHost> StartAsync(Action<OptionsBuilder<Shop>>? add = null)
    {
        IHost host = Build(add);
        await host.StartAsync();
        return host;
    }

    private IHost Build(Action<OptionsBuilder<Shop>>? add)
    {
        HostApplicationBuilder builder = NewBuilder(Server.ConnectionString, "/config", configure: source =>
            (source.FallbackFile, source.Layout, source.ReloadDelay, source.Dependencies.Time) = (Fallback, ConfigurationLayout.JsonDocument, TimeSpan.Zero, _time));
        builder.Logging.AddConfiguration(builder.Configuration.GetSection("Logging"));
        OptionsBuilder<Shop> options = builder.Services.AddOptions<Shop>().BindConfiguration("Shop").ValidateDataAnnotations();
        add?.Invoke(options);
        return builder.Build();
    }

    public sealed class Shop
    {
        [Required]
        public string? Key { get; set; }

        [Range(0, 100)]
        public int Vat { get; set; }

        public IList<string> Admins { get; } = [];
    }
}
