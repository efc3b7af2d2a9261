using System.ComponentModel.DataAnnotations;
using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes.Tests;

/// <summary>Hosts report whether they applied or rejected each configuration change, and a writer can wait for those reports.</summary>
public sealed class RolloutTests : HostFixture
{
    private const string Reports = "/:config-status/%2Fconfig";

    [Fact]
    public async Task Rollout_reports_each_instance_as_applied_rejected_or_unknown()
    {
        await WriteAsync("/config/Prices/Vat", "19");
        await using var link = Server.OpenLink();
        using IHost accepts = BuildHost(configure: static source => source.ApplicationName = "a");
        using IHost rejects = BuildHost(AddPrices, static source => source.ApplicationName = "b");
        using IHost cutOff = NewBuilder(link.ConnectionString, "/config").Build();
        ConfigurationRollout rollout = await ConfigurationRollout.BeginAsync(Writer, "/config");
        await link.RefuseAsync();

        await WriteAsync("/config/Prices/Vat", "21%");
        Assert.Equal(RolloutState.Unknown, (await rollout.WaitAsync(TimeSpan.Zero))[2].State);
        await Server.ExpireSessionAsync(SessionOf(cutOff));
        IReadOnlyList<ConfigurationInstance> instances = await rollout.WaitAsync(Hang.Limit);

        Assert.Equal(
            [
                ("a", RolloutState.Applied, null),
                ("b", RolloutState.Rejected, "Prices:Vat is not an Int32."),
                ("shop", RolloutState.Unknown, "The instance stopped or lost its session."),
            ],
            instances.Select(static instance => (instance.Application, instance.State, instance.Reason)));
        Assert.Equal((Environment.MachineName, (await Writer.ExistsAsync("/config/Prices/Vat"))?.Mzxid), (instances[0].Host, instances[0].Zxid));
    }

    [Fact]
    public async Task Rollout_omits_instances_that_read_another_subtree_and_reports_Unknown_if_their_layout_differs()
    {
        await WriteAsync("/config", "{}");
        await WriteAsync("/config/orders", "");
        using IHost orders = BuildHost(configure: static source => (source.Layout, source.ApplicationName) = (ConfigurationLayout.SpringCloud, "orders"));
        using IHost json = BuildHost(configure: static source => source.Layout = ConfigurationLayout.JsonDocument);

        Assert.Equal([RolloutState.Applied], await StatesAsync(ConfigurationLayout.SpringCloud, "orders"));
        Assert.Empty(await StatesAsync(ConfigurationLayout.SpringCloud, "ordres"));
        Assert.Equal([RolloutState.Applied], await StatesAsync(ConfigurationLayout.JsonDocument));
        Assert.Equal([RolloutState.Unknown], await StatesAsync(ConfigurationLayout.KeyPerZnode));

        async Task<IEnumerable<RolloutState>> StatesAsync(ConfigurationLayout layout, string? application = null)
        {
            var source = new CoordinationConfigurationSource { Layout = layout, ApplicationName = application };
            return (await (await ConfigurationRollout.BeginAsync(Writer, source)).WaitAsync(Hang.Limit)).Select(static instance => instance.State);
        }
    }

    [Fact]
    public async Task After_session_expiry_an_instance_is_Unknown_in_a_running_rollout_and_reports_its_status_again()
    {
        await WriteAsync("/config/a", "1");
        using IHost host = BuildHost();
        ConfigurationRollout rollout = await ConfigurationRollout.BeginAsync(Writer, "/config");

        long expired = SessionOf(host);
        string report = $"{Reports}/{Assert.Single(await RecipeFixture.ChildrenAsync(Writer, Reports))}";

        await Server.ExpireSessionAsync(expired);
        await RecipeFixture.UntilAsync(
            async () => await Writer.ExistsAsync(report) is { } stat && stat.EphemeralOwner != expired, "the new session has reported");

        Assert.Equal(RolloutState.Unknown, Assert.Single(await rollout.WaitAsync(Hang.Limit)).State);
        Assert.Equal(RolloutState.Applied, (await SettledAsync()).State);
    }

    [Theory]
    [InlineData("101", "Prices failed validation: Vat is invalid.")]
    [InlineData("13", "Prices failed validation: It is unlucky.")]
    [InlineData("14", "Prices failed validation: See the instance's log.")]
    [InlineData("15", "Binding Prices threw ArgumentException. See the instance's log.")]
    [InlineData("16", "The source's Validate delegate rejected the values. See the instance's log.")]
    [InlineData("x' at 'hunter2", "Failed to convert configuration value at 'Prices:Vat' to type 'System.Int32'.")]
    public async Task Rejection_reason_never_contains_the_rejected_value(string value, string reason)
    {
        await WriteAsync("/config/Prices/Vat", "19");
        using IHost host = BuildHost(
            static builder =>
            {
                AddPrices(builder);
                builder.Services.AddSingleton<IValidateOptions<Prices>, QuotingValidator>().AddOptions<Prices>()
                    .Validate(static prices => prices.Vat != 13, "It is unlucky.")
                    .PostConfigure(static prices => _ = prices.Vat == 15 ? throw new ArgumentException("15") : 0);
            },
            static source => source.Validate = static values =>
                _ = values.GetValue<int>("Prices:Vat") == 16 ? throw new InvalidDataException("16") : 0);

        await WriteAsync("/config/Prices/Vat", value);

        ConfigurationInstance instance = await SettledAsync();
        Assert.Equal((RolloutState.Rejected, reason), (instance.State, instance.Reason));
    }

    [Fact]
    public async Task Instance_started_from_its_fallback_file_reports_the_invalid_value_until_it_is_fixed()
    {
        await File.WriteAllTextAsync(Fallback, """{"Prices:Vat":"19"}""");
        await WriteAsync("/config/Prices/Vat", "21%");
        using IHost host = BuildHost(AddPrices, source => source.FallbackFile = Fallback);
        Assert.Equal("Prices:Vat is not an Int32.", (await SettledAsync()).Reason);

        await WriteAsync("/config/Prices/Vat", "19");

        Assert.Equal(RolloutState.Applied, (await SettledAsync()).State);
    }

    [Fact]
    public async Task Invalid_options_are_reported_only_by_the_source_that_supplies_their_section()
    {
        await WriteAsync("/config/Prices/Vat", "19");
        await WriteAsync("/common/Name", "a");
        using IHost host = BuildHost(
            static builder => AddPrices(builder.AddConfiguration("/common", static source => source.ConnectTimeout = Hang.Limit)));

        await WriteAsync("/config/Prices/Vat", "101");
        Assert.Equal(RolloutState.Rejected, (await SettledAsync()).State);
        await WriteAsync("/common/Name", "b");

        Assert.Equal(RolloutState.Applied, (await SettledAsync("/common")).State);
    }

    [Fact]
    public async Task If_removing_a_section_makes_options_invalid_the_source_that_supplied_the_section_reports_the_error()
    {
        await WriteAsync("/config/Prices/Vat", "21");
        await WriteAsync("/common/Prices/Currency", "EUR");
        using IHost host = BuildHost(static builder =>
        {
            AddPrices(builder.AddConfiguration("/common", static source => source.ConnectTimeout = Hang.Limit));
            builder.Services.AddOptions<Prices>().Validate(static prices => prices.Vat != 19, "Vat is required.");
        });

        await new ConfigurationWriter(Writer, "/config").RemoveAsync("Prices");

        Assert.Equal("Prices failed validation: Vat is required.", (await SettledAsync()).Reason);
    }

    [Fact]
    public async Task Instance_rejects_a_change_if_it_has_no_permission_to_read_a_key()
    {
        await WriteAsync("/config/a", "1");
        using IHost host = BuildHost();
        await Writer.AuthenticateAsync(CoordinationCredential.Digest("admin", "secret"));

        await Writer.CreateAsync("/config/b", "1"u8.ToArray(), new() { Acl = Acl.Creator });
        ConfigurationOf(host).Reload();

        ConfigurationInstance instance = await SettledAsync();
        Assert.Equal((RolloutState.Rejected, "The instance has no permission to read /config/b."), (instance.State, instance.Reason));
    }

    [Theory]
    [InlineData("/shop", "/config", "/shop/config")]
    [InlineData("/shop/eu", "/", "/shop/eu")]
    [InlineData("", "/", "/")]
    public async Task Status_reports_are_found_from_outside_the_chroot_and_are_not_loaded_as_keys(
        string chroot, string root, string fullRoot)
    {
        await WriteAsync(new ZnodePath(fullRoot).Child("a").Value, "1");
        using IHost host = NewBuilder(Server.ConnectionString + chroot, root).Build();
        await using CoordinationClient inside = FrozenTime.CreateClient(Server.ConnectionString + chroot);

        await Writer.DeleteAsync(new ZnodePath(fullRoot) / "a");

        Assert.Equal(RolloutState.Applied, (await SettledAsync(fullRoot)).State);
        Assert.Null(ConfigurationOf(host)["a"]);
        Assert.Single(await ConfigurationRollout.GetInstancesAsync(inside, root));
        ConfigurationOf(host).Reload();
        Assert.DoesNotContain(Dump(ConfigurationOf(host)), static key => key.Contains("config-status", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Status_reporting_does_not_create_a_missing_configuration_root()
    {
        using IHost host = NewBuilder($"{Server.ConnectionString}/shop", "/", configure: static source => source.Optional = true).Build();

        Assert.Null(await Writer.ExistsAsync("/shop"));
    }

    [Fact]
    public async Task An_instance_writes_its_report_again_each_time_that_it_is_deleted()
    {
        await WriteAsync("/config/a", "1");
        using IHost host = BuildHost();
        ZnodePath report = $"{Reports}/{Assert.Single(await RecipeFixture.ChildrenAsync(Writer, Reports))}";

        for (int round = 0; round < 2; round++)
        {
            await Writer.BeginTransaction().Delete(report).Delete(Reports).CommitAsync();
            await RecipeFixture.UntilAsync(async () => await Writer.ExistsAsync(report) is not null, "the report is back");
        }

        Assert.Equal(RolloutState.Applied, (await SettledAsync()).State);
    }

    [Fact]
    public async Task A_deleted_report_does_not_bring_back_a_deleted_configuration_root()
    {
        await WriteAsync("/shop/a", "1");
        var time = new ObservedTimeProvider();
        TimeSpan delay = TimeSpan.FromMinutes(1);
        using IHost host = NewBuilder(
            $"{Server.ConnectionString}/shop", "/", configure: source => (source.Dependencies.Time, source.ReloadDelay) = (time, delay)).Build();
        ZnodePath reports = "/shop/:config-status/%2F";
        ZnodePath report = reports / Assert.Single(await RecipeFixture.ChildrenAsync(Writer, reports.Value));
        await time.AdvanceToTimerAsync(StatusReporter.Interval);

        await Writer.BeginTransaction().Delete(report).Delete(reports).Delete(reports.Parent).Delete("/shop/a").Delete("/shop").CommitAsync();

        // The reporter pauses before and after its attempt, and the source has not reloaded yet.
        await time.AdvanceToTimerAsync(StatusReporter.Interval);
        await time.WaitForTimerAsync(StatusReporter.Interval);
        Assert.Null(await Writer.ExistsAsync("/shop"));
    }

    [Fact]
    public async Task A_deleted_report_waits_for_a_recursive_delete_to_finish()
    {
        await WriteAsync("/shop/a", "1");
        var time = new ObservedTimeProvider();
        using IHost host = NewBuilder(
            $"{Server.ConnectionString}/shop", "/", configure: source => (source.Dependencies.Time, source.ReloadDelay) = (time, TimeSpan.FromMinutes(1))).Build();
        ZnodePath reports = "/shop/:config-status/%2F";
        ZnodePath report = reports / Assert.Single(await RecipeFixture.ChildrenAsync(Writer, reports.Value));
        await time.AdvanceToTimerAsync(StatusReporter.Interval);

        await Writer.BeginTransaction().Delete(report).CommitAsync();
        await time.WaitForTimerAsync(StatusReporter.Interval);
        await Writer.BeginTransaction().Delete(reports).Delete(reports.Parent).Delete("/shop/a").Delete("/shop").CommitAsync();

        await time.AdvanceToTimerAsync(StatusReporter.Interval);
        await time.WaitForTimerAsync(StatusReporter.Interval);
        Assert.Null(await Writer.ExistsAsync("/shop"));
    }

    [Fact]
    public async Task A_report_inside_a_chroot_that_is_the_root_returns_with_its_parents()
    {
        await WriteAsync("/shop/a", "1");
        using IHost host = NewBuilder($"{Server.ConnectionString}/shop", "/").Build();
        ZnodePath reports = "/shop/:config-status/%2F";
        ZnodePath report = reports / Assert.Single(await RecipeFixture.ChildrenAsync(Writer, reports.Value));

        await Writer.BeginTransaction().Delete(report).Delete(reports).Delete(reports.Parent).CommitAsync();

        await RecipeFixture.UntilAsync(async () => await Writer.ExistsAsync(report) is not null, "the report is back");
    }

    [Fact]
    public async Task Source_that_may_not_write_its_status_logs_one_warning_and_keeps_reloading()
    {
        await WriteAsync("/config/a", "0");
        await Writer.CreateAsync("/:config-status", default, new() { Acl = Acl.ReadOnly });
        var time = new ObservedTimeProvider();
        using IHost host = BuildHost(configure: source => (source.Dependencies.Time, source.ReloadDelay) = (time, TimeSpan.Zero));

        foreach (string value in (string[])["1", "2"])
        {
            await WriteAsync("/config/a", value);
            await UntilAsync(() => ConfigurationOf(host)["a"] == value, "the change is applied");
            await time.AdvanceToTimerAsync(StatusReporter.Interval);
            await time.WaitForTimerAsync(StatusReporter.Interval);
        }

        Assert.Contains("Cannot report the rollout status", Assert.Single(Log.Problems()), StringComparison.Ordinal);
        Assert.Equal(HealthStatus.Healthy, await HealthAsync(host));
    }

    [Fact]
    public async Task Disabling_ReportStatus_writes_no_status_znodes()
    {
        await WriteAsync("/config/a", "1");

        using IHost host = BuildHost(configure: static source => source.ReportStatus = false);

        Assert.Null(await Writer.ExistsAsync("/:config-status"));
        Assert.Empty(await ConfigurationRollout.GetInstancesAsync(Writer, "/config"));
    }

    [Theory]
    [InlineData("")]
    [InlineData("null")]
    [InlineData("""{"application":null,"host":"h","processId":1,"layout":0,"zxids":{"/":0}}""")]
    [InlineData("""{"application":"a","host":"h","processId":1,"layout":0,"zxids":{"..":0}}""")]
    public async Task Instance_with_a_malformed_status_report_has_the_state_Unknown(string data)
    {
        await WriteAsync($"{Reports}/other", data);

        Assert.Equal(RolloutState.Unknown, (await SettledAsync()).State);
    }

    [Fact]
    public async Task A_burst_of_changes_causes_one_status_write_for_each_of_200_instances()
    {
        const int Instances = 200;
        await WriteAsync("/config/a", "0");
        var time = new ObservedTimeProvider();
        var builder = new ConfigurationBuilder();
        for (int i = 0; i < Instances; i++)
        {
            builder.Add(new CoordinationConfigurationSource
            {
                Dependencies = { SharedClient = Writer, Time = time },
                ReloadDelay = TimeSpan.Zero,
                ConnectTimeout = Hang.Limit,
            });
        }

        using var configuration = (ConfigurationRoot)await Task.Run(builder.Build);
        CoordinationConfigurationProvider[] providers = [.. HostConfiguration.FindIn(configuration)];
        await Task.Run(() => Array.ForEach(providers, static provider => provider.StartReporting("shop")));

        await WriteAsync("/config/a", "1");
        await Writer.DeleteAsync("/config/a");
        await WriteAsync("/config/b", "2");
        await UntilAsync(() => Array.TrueForAll(providers, static provider => provider.TryGet("b", out _)), "every instance has the last change");

        // A value is visible before the report about it is ready.
        await Task.Run(() => Array.ForEach(providers, static provider => provider.Review()));
        await time.AdvanceToTimerAsync(StatusReporter.Interval, Instances);
        await time.AdvanceToTimerAsync(StatusReporter.Interval, Instances);

        IReadOnlyList<ConfigurationInstance> instances = await ConfigurationRollout.GetInstancesAsync(Writer, "/config");
        Assert.Equal(Instances, instances.Count(static instance => instance.State == RolloutState.Applied));
        Assert.All(
            await Writer.GetManyAsync([.. instances.Select(static instance => new ZnodePath(Reports) / instance.Id)]),
            static report => Assert.Equal(1, report!.Stat.Version));
    }

    [Fact]
    public async Task Named_options_keep_their_last_valid_values_after_an_invalid_change()
    {
        await WriteAsync("/config/Eu/Vat", "21");
        await WriteAsync("/config/Us/Vat", "7");
        using IHost host = BuildHost(
            static builder => builder.AddLiveOptions<Prices>("eu", "Eu")
                .AddLiveOptions<Prices>("us", "Us", static (section, prices) => section.Bind(prices)),
            source => source.FallbackFile = Fallback);
        IOptionsMonitor<Prices> monitor = host.Services.GetRequiredService<IOptionsMonitor<Prices>>();

        await Writer.BeginTransaction().Set("/config/Eu/Vat", "101"u8.ToArray()).Set("/config/Us/Vat", "8"u8.ToArray()).TryCommitAsync();

        Assert.Equal("Prices 'eu' failed validation: Vat is invalid.", (await SettledAsync()).Reason);
        Assert.Equal((21, 8, 19), (monitor.Get("eu").Vat, monitor.Get("us").Vat, monitor.CurrentValue.Vat));
        Assert.Equal((HealthStatus.Degraded, "21"), (await HealthAsync(host), Saved()["Eu:Vat"]));
        await WriteAsync("/config/Eu/Vat", "22");
        await host.Services.GetRequiredKeyedService<IObservable<Prices>>("eu")
            .FirstAsync(static prices => prices.Vat == 22).Timeout(Hang.Limit).ToTask();
    }

    private static void AddPrices(ICoordinationBuilder builder) => builder.AddLiveOptions<Prices>("Prices");

    private static long SessionOf(IHost host) => host.Services.GetRequiredService<ICoordinationClient>().Session.Id;

    private async Task<ConfigurationInstance> SettledAsync(string root = "/config") =>
        Assert.Single(await (await ConfigurationRollout.BeginAsync(Writer, root)).WaitAsync(Hang.Limit));

    public sealed class Prices
    {
        [Range(0, 100)]
        public int Vat { get; set; } = 19;
    }

    public sealed class QuotingValidator : IValidateOptions<Prices>
    {
        public ValidateOptionsResult Validate(string? name, Prices options) =>
            options.Vat == 14 ? ValidateOptionsResult.Fail($"{options.Vat} is wrong.") : ValidateOptionsResult.Success;
    }
}
