using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Http.Resilience;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes.Tests;

/// <summary>A batch program builds its host and never starts it, so <c>ValidateOnStart</c> does not run.</summary>
public sealed class UnstartedHostTests : HostFixture
{
    private const string Attempts = "Http:Retry:MaxRetryAttempts";
    private const string AttemptsPath = "/config/Http/Retry/MaxRetryAttempts";

    [Fact]
    public async Task Unbound_options_do_not_hold_back_the_first_file_and_their_setup_does_not_run()
    {
        int setups = 0;
        await WriteAsync("/config/Db", "first");

        using (Build(AddHandlers))
            Assert.Equal("first", Saved().GetValueOrDefault("Db"));

        Assert.Equal(0, setups);
        Assert.Empty(Log.Problems());

        void AddHandlers(IServiceCollection services)
        {
            services.AddHttpClient("tuned").AddStandardResilienceHandler(_ => setups++);
            services.AddHttpClient("hedged").AddStandardHedgingHandler();
        }
    }

    [Fact]
    public async Task Options_without_setup_code_never_hold_back_the_file()
    {
        foreach (string value in new[] { "first", "second" })
        {
            await WriteAsync("/config/Db", value);

            using IHost host = Build(static services =>
            {
                services.AddHttpClient("plain").AddStandardResilienceHandler();
                services.AddOptionsWithValidateOnStart<Batch>();
            });

            Assert.Equal(value, Saved().GetValueOrDefault("Db"));
        }

        Assert.Empty(Log.Problems());
    }

    [Theory]
    [InlineData("-1", false, "2")]
    [InlineData("3", true, "3")]
    public async Task Library_options_with_a_delegate_replace_a_file_only_once_they_are_used(string stored, bool usesClient, string saved)
    {
        await File.WriteAllTextAsync(Fallback, $$"""{"{{Attempts}}":"2"}""");
        await WriteAsync(AttemptsPath, stored);

        using (IHost host = Build(AddTunedHandler))
        {
            if (usesClient)
                host.Services.GetRequiredService<IHttpClientFactory>().CreateClient("tuned").Dispose();
        }

        Assert.Equal((saved, usesClient ? 0 : 1), (Saved()[Attempts], Log.Problems().Length));
    }

    [Theory]
    [InlineData(null, 1)]
    [InlineData("1", 1)]
    [InlineData("2", 0)]
    public async Task Disposal_warns_if_bound_options_kept_new_values_from_the_file(string? saved, int warnings)
    {
        if (saved is not null)
            await File.WriteAllTextAsync(Fallback, $$"""{"{{Attempts}}":"{{saved}}"}""");
        await WriteAsync(AttemptsPath, "2");

        using (Build(AddBoundHandler))
            Assert.Empty(Log.Problems());

        Assert.Equal((saved, warnings), (Saved().GetValueOrDefault(Attempts), Log.Problems().Length));
        Assert.All(Log.Problems(), static warning => Assert.Contains(nameof(HttpStandardResilienceOptions), warning, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Host_that_starts_or_reads_its_bound_options_leaves_the_file_and_no_warning(bool starts)
    {
        await WriteAsync(AttemptsPath, "2");

        using (IHost host = Build(AddBoundHandler))
        {
            if (starts)
                await host.StartAsync();
            else
                host.Services.GetRequiredService<IOptionsMonitor<HttpStandardResilienceOptions>>().Get("bound-standard");
        }

        Assert.Equal("2", Saved()[Attempts]);
        Assert.Empty(Log.Problems());
    }

    [Fact]
    public async Task Own_options_that_a_delegate_binds_hold_back_the_file()
    {
        await WriteAsync("/config/Size", "many");

        using IHost host = Build(static services =>
            services.AddOptionsWithValidateOnStart<Batch>().Configure<IConfiguration>(static (batch, values) => values.Bind(batch)));

        Assert.False(File.Exists(Fallback));
    }

    [Fact]
    public async Task Library_options_that_a_delegate_binds_survive_every_restart_with_an_invalid_value()
    {
        foreach (string value in new[] { "2", "-1", "-1" })
        {
            await WriteAsync(AttemptsPath, value);
            using IHost host = Build(AddTunedHandler);

            await host.StartAsync();

            Assert.Equal("2", Saved()[Attempts]);
        }
    }

    private static void AddTunedHandler(IServiceCollection services) => services.AddHttpClient("tuned").AddStandardResilienceHandler()
        .Configure(static (options, provider) => provider.GetRequiredService<IConfiguration>().Bind("Http", options));

    private static void AddBoundHandler(IServiceCollection services) => services
        .AddOptions<HttpStandardResilienceOptions>(services.AddHttpClient("bound").AddStandardResilienceHandler().PipelineName).BindConfiguration("Http");

    private IHost Build(Action<IServiceCollection> add) => BuildHost(builder => add(builder.Services), source => source.FallbackFile = Fallback);

    public sealed class Batch
    {
        public int Size { get; set; }
    }
}
