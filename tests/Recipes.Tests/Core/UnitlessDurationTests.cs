using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes.Tests;

/// <summary>
/// A duration written as a bare number, such as <c>5</c>, is rejected. Explicit days, such as <c>5.00:00:00</c>, are accepted.
/// </summary>
public sealed class UnitlessDurationTests
{
    [Theory]
    [InlineData("RestartDelay")]
    [InlineData("GracePeriod")]
    [InlineData("MaximumTerm")]
    public void Elected_service_rejects_a_bare_number_as_a_duration(string option) => AssertRule<ElectedServiceOptions>(option);

    [Fact]
    public void Service_instance_picker_rejects_a_duration_without_a_unit() => AssertRule<ServicePickerOptions>("DownTime");

    [Fact]
    public async Task Host_does_not_start_with_a_bare_number_as_a_duration()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddInMemoryCollection([new("Job:GracePeriod", "10")]);
        builder.Services.AddCoordination(server.ConnectionString).UseTestClock()
            .AddElectedService<HandoverTests.Worker>("/job", builder.Configuration.GetSection("Job").Bind);
        using IHost host = builder.Build();

        var refused = await Assert.ThrowsAsync<OptionsValidationException>(() => host.StartAsync());

        Assert.Contains("GracePeriod is set to the bare number 10", refused.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("1", 1, null)]
    [InlineData("1", 1, "1.00:00:00")]
    [InlineData("24:00:00", 24, null)]
    public void A_key_that_is_not_bound_to_the_option_does_not_count(string unrelated, int days, string? own) =>
        Assert.Equal(TimeSpan.FromDays(days), ResolveJob([new("Smtp:Timeout", unrelated), new("Job:Timeout", own)], (options, root) =>
            options.Configure(job => job.Timeout = TimeSpan.FromDays(days)).Bind(root.GetSection("Job"))).Timeout);

    [Theory]
    [InlineData("section")]
    [InlineData("path")]
    [InlineData("delegate")]
    [InlineData("two sections")]
    public void A_bound_key_is_named_however_it_is_bound(string way)
    {
        var refused = Assert.Throws<OptionsValidationException>(() => ResolveJob([new("Smtp:Timeout", "1"), new("Jobs:Report:Timeout", "1")], (options, root) => _ = way switch
        {
            "section" => options.Bind(root.GetSection("Jobs:Report")),
            "path" => options.BindConfiguration("Jobs:Report"),
            "delegate" => options.Configure(job => root.GetSection("Jobs:Report").Bind(job)),
            _ => options.BindConfiguration("Jobs:Report").BindConfiguration("Jobs"),
        }));

        Assert.Contains("(at Jobs:Report:Timeout)", refused.Message, StringComparison.Ordinal);
    }

    private static ScheduledJobOptions ResolveJob(KeyValuePair<string, string?>[] settings, Action<OptionsBuilder<ScheduledJobOptions>, IConfiguration> configure)
    {
        IConfiguration root = new ConfigurationBuilder().AddInMemoryCollection(settings.Where(static setting => setting.Value is not null)).Build();
        IServiceCollection services = new ServiceCollection().AddSingleton(root);
        services.AddRecipeOptions<ScheduledJobOptions>("report", configure: null, static _ => null);
        configure(services.AddOptions<ScheduledJobOptions>("report"), root);
        using ServiceProvider provider = services.BuildServiceProvider();
        return provider.OptionsNamed<ScheduledJobOptions>("report");
    }

    private static void AssertRule<TOptions>(string option)
        where TOptions : class
    {
        Assert.Equal(
            $"{typeof(TOptions).Name} 'job': {option} is set to the bare number 5 (at Job:{option}), which .NET reads as days. "
            + "Write \"00:00:05\" for 5 s, or \"5.00:00:00\" if you mean days.",
            Validate("5").FailureMessage);
        Assert.Contains("Write \"1.00:00:00\" for 24 hours", Validate("24:00:00").FailureMessage, StringComparison.Ordinal);
        Assert.All(["5.00:00:00", "24.00:00:00", "00:00:05", "0"], text => Assert.True(Validate(text).Succeeded));

        ValidateOptionsResult Validate(string text)
        {
            IConfiguration configuration = new ConfigurationBuilder().AddInMemoryCollection([new($"Job:{option}", text)]).Build();
            return new UnitlessDurationRule<TOptions>("job", configuration).Validate("job", configuration.GetSection("Job").Get<TOptions>()!);
        }
    }
}
