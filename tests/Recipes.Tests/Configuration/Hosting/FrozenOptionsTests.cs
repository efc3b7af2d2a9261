using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes.Tests;

/// <summary><c>IOptions</c> keeps its first value, so a rollout must say when the application has read live options through it.</summary>
public sealed class FrozenOptionsTests : HostFixture
{
    private static bool StartResolvesIOptions => typeof(IOptions<>).Assembly.GetName().Version!.Major >= 11;

    // The start fills it only for an asynchronous validator, and data annotations are one only on .NET 11, whatever the packages' version.
    private static bool StartFillsIOptions => Environment.Version.Major >= 11;

    [Fact]
    public async Task The_status_names_the_keys_that_IOptions_has_missed_until_they_are_rolled_back()
    {
        const string First = """{"Mail": {"Batch": 10, "Hosts": ["a", "b"]}}""";
        using IHost host = await StartAsync(First, beforeStart: ReadWhileDetectable);
        Assert.Equal(10, Frozen(host).Batch);

        ConfigurationInstance instance = await ChangeAsync("""{"Mail": {"Batch": 50, "Hosts": ["a"], "Password": "hunter2"}}""");

        Assert.Equal(["Mail:Batch", "Mail:Hosts:1", "Mail:Password"], instance.Warnings.Select(static warning => warning.Key));
        Assert.All(instance.Warnings, static warning => Assert.Matches($"^'{warning.Key}'.*IOptionsMonitor<Mail>", warning.Message));
        Assert.DoesNotContain("hunter2", string.Concat(instance.Warnings), StringComparison.Ordinal);
        Assert.Equal((RolloutState.Applied, HealthStatus.Healthy), (instance.State, await HealthAsync(host)));
        Assert.Equal((10, 50), (Frozen(host).Batch, Current<Mail>(host).Batch));
        Assert.Empty((await ChangeAsync(First)).Warnings);
    }

    [Theory]
    [InlineData("""{"Mail": {"Batch": "many", "Password": "new"}}""", RolloutState.Rejected)]
    [InlineData("""{"Mail": {"Batch": 10, "Unrelated": 1}, "Named": {"Batch": 2}, "Plain": {"Size": 2}}""", RolloutState.Applied)]
    [InlineData("""{"mail": {"batch": "010", "Password": "local", "Retries": 3}}""", RolloutState.Applied)]
    public async Task A_change_that_leaves_the_live_values_as_they_are_does_not_warn(string change, RolloutState state)
    {
        using IHost host = await StartAsync("""{"Mail": {"Batch": 10}}""", beforeStart: ReadWhileDetectable);
        Assert.Equal((10, 0), (Frozen(host).Batch, host.Services.GetRequiredService<IOptions<Plain>>().Value.Size));

        ConfigurationInstance instance = await ChangeAsync(change);

        Assert.Equal(state, instance.State);
        Assert.Empty(instance.Warnings);
    }

    [Fact]
    public async Task Monitors_snapshots_and_an_IOptions_that_is_first_read_after_the_change_do_not_warn()
    {
        using IHost host = await StartAsync("""{"Mail": {"Batch": 10}}""");
        using IServiceScope request = host.Services.CreateScope();
        using IDisposable subscription = host.Services.GetRequiredService<IObservable<Mail>>().Subscribe(static _ => { });
        IOptions<Mail> injected = host.Services.GetRequiredService<IOptions<Mail>>();
        Assert.Equal((10, 10), (Current<Mail>(host).Batch, request.ServiceProvider.GetRequiredService<IOptionsSnapshot<Mail>>().Value.Batch));

        Assert.Empty((await ChangeAsync("""{"Mail": {"Batch": 50}}""")).Warnings);
        Assert.Equal(StartFillsIOptions ? 10 : 50, injected.Value.Batch);
        Assert.Empty((await ChangeAsync("""{"Mail": {"Batch": 50}, "Other": 1}""")).Warnings);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_applications_own_IOptions_stays_in_use_and_is_not_created_early(bool isOpen)
    {
        using IHost host = await StartAsync("""{"Mail": {"Batch": 10}}""", services =>
        {
            if (isOpen)
                services.AddSingleton(typeof(IOptions<>), typeof(OwnOptions<>));
            else
                services.TryAddSingleton<IOptions<Mail>, OwnOptions<Mail>>();
        });

        Assert.Empty((await ChangeAsync("""{"Mail": {"Batch": 50}}""")).Warnings);

        // In version 11, ValidateOnStart itself resolves the service.
        Assert.Equal(StartResolvesIOptions ? 10 : 50, Assert.IsType<OwnOptions<Mail>>(host.Services.GetRequiredService<IOptions<Mail>>()).Value.Batch);
    }

    [Fact]
    public async Task The_check_runs_no_code_of_the_options()
    {
        using IHost host = await StartAsync("""{"Mail": {"Batch": 10}}""", beforeStart: ReadWhileDetectable);
        Mail frozen = Frozen(host);

        ConfigurationInstance instance = await ChangeAsync("""{"Mail": {"Batch": 50, "Unrelated": 1}}""");

        Assert.False(frozen.Connection.IsValueCreated || Current<Mail>(host).Connection.IsValueCreated);
        Assert.Equal(["Mail:Batch"], instance.Warnings.Select(static warning => warning.Key));
    }

    [Fact]
    public async Task A_subscription_before_the_start_is_no_read_of_IOptions()
    {
        using IHost host = await StartAsync(
            """{"Mail": {"Batch": 10}}""", beforeStart: static built => built.Services.GetRequiredService<IObservable<Mail>>().Subscribe(static _ => { }));

        Assert.Empty((await ChangeAsync("""{"Mail": {"Batch": 50}}""")).Warnings);
    }

    [Fact]
    public async Task A_first_read_after_the_start_warns_unless_the_start_has_filled_IOptions()
    {
        using IHost host = await StartAsync("""{"Mail": {"Batch": 10}}""");
        Assert.Equal(10, Frozen(host).Batch);

        Assert.Equal(StartFillsIOptions ? 0 : 1, (await ChangeAsync("""{"Mail": {"Batch": 50}}""")).Warnings.Count);
    }

    [Fact]
    public async Task A_dictionary_that_has_been_read_warns_only_if_its_entries_change()
    {
        using IHost host = await StartAsync("""{"Mail": {"Limits": {"a": 1}}}""", beforeStart: ReadWhileDetectable);
        Assert.Equal((1, "open"), (Frozen(host).Limits.Values.Sum(), Frozen(host).Connection.Value));

        Assert.Empty((await ChangeAsync("""{"Mail": {"Limits": {"a": 1}, "Retries": 3}}""")).Warnings);
        Assert.Equal("Mail:Limits:a", Assert.Single((await ChangeAsync("""{"Mail": {"Limits": {"a": 2}}}""")).Warnings).Key);
    }

    private static void ReadWhileDetectable(IHost host)
    {
        if (StartFillsIOptions)
            Frozen(host);
    }

    private static Mail Frozen(IHost host) => host.Services.GetRequiredService<IOptions<Mail>>().Value;

    private async Task<IHost> StartAsync(string stored, Action<IServiceCollection>? add = null, Action<IHost>? beforeStart = null)
    {
        await new ConfigurationWriter(Writer, "/config").ImportAsync(stored);
        HostApplicationBuilder builder = NewBuilder(
            Server.ConnectionString, "/config", static coordination => coordination.AddLiveOptions<Mail>("Mail").AddLiveOptions<Mail>("named", "Named"));
        ((IConfigurationRoot)builder.Configuration).Providers.First().Set("Mail:Password", "local");
        builder.Services.AddOptions<Plain>().BindConfiguration("Plain");
        add?.Invoke(builder.Services);
        IHost host = builder.Build();
        beforeStart?.Invoke(host);
        await host.StartAsync();
        return host;
    }

    private async Task<ConfigurationInstance> ChangeAsync(string json)
    {
        var writer = new ConfigurationWriter(Writer, "/config");
        await writer.CommitAsync((await writer.ReadAsync()).PlanImport(json, prune: true));
        return Assert.Single(await (await ConfigurationRollout.BeginAsync(Writer, "/config")).WaitAsync(Hang.Limit));
    }

    public sealed class Mail
    {
        public int Batch { get; set; }

        public int Retries { get; set; } = 3;

        public string? Password { get; set; }

        public IList<string> Hosts { get; } = [];

        public Dictionary<string, int> Limits { get; } = new(StringComparer.Ordinal);

        public Lazy<string> Connection { get; } = new(static () => "open");
    }

    public sealed class Plain
    {
        public int Size { get; set; }
    }

    public sealed class OwnOptions<T>(IOptionsFactory<T> factory) : IOptions<T>
        where T : class
    {
        public T Value { get; } = factory.Create(Options.DefaultName);
    }
}
