using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes.Tests;

public sealed class CurrentOptionsTests : HostFixture
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task IOptions_has_the_last_valid_value_of_live_options(bool isReadBeforeTheStart)
    {
        using IHost host = await BuildAsync();
        IOptions<Mail> injected = host.Services.GetRequiredService<IOptions<Mail>>();
        if (isReadBeforeTheStart)
            Assert.Equal(10, injected.Value.Batch);
        await host.StartAsync();
        Assert.Equal(10, injected.Value.Batch);

        ConfigurationInstance instance = await ChangeAsync("Mail/Batch", "50");

        Assert.Equal((RolloutState.Applied, 50), (instance.State, injected.Value.Batch));
        Assert.Same(Current<Mail>(host), injected.Value);
        Assert.Empty(instance.Warnings);
        Assert.Equal((RolloutState.Rejected, 50), ((await ChangeAsync("Mail/Batch", "many")).State, injected.Value.Batch));
    }

    [Fact]
    public async Task IOptions_keeps_the_first_value_of_other_options()
    {
        using IHost host = await BuildAsync(static builder => builder.AddLiveOptions<Plain>("named", "Named").Services.AddOptions<Plain>().BindConfiguration("Plain"));
        await host.StartAsync();
        Plain first = host.Services.GetRequiredService<IOptions<Plain>>().Value;

        await ChangeAsync("Plain/Size", "2");

        Assert.Same(first, host.Services.GetRequiredService<IOptions<Plain>>().Value);
        Assert.Equal((0, 2), (first.Size, Current<Plain>(host).Size));
    }

    [Fact]
    public async Task IOptions_follows_a_reload_without_a_host()
    {
        IConfigurationRoot root = new ConfigurationBuilder().AddInMemoryCollection([new("Mail:Batch", "10")]).Build();
        IServiceCollection services = new ServiceCollection().AddSingleton<IConfiguration>(root);
        services.AddCoordination(Server.ConnectionString).AddLiveOptions<Mail>("Mail");
        await using ServiceProvider provider = services.BuildServiceProvider();
        IOptions<Mail> injected = provider.GetRequiredService<IOptions<Mail>>();
        Assert.Equal(10, injected.Value.Batch);

        root["Mail:Batch"] = "50";
        root.Reload();

        Assert.Equal(50, injected.Value.Batch);
    }

    [Fact]
    public async Task A_logger_can_read_IOptions_while_a_rejection_is_logged()
    {
        using IHost host = await BuildAsync(static builder => builder.Services.AddSingleton<ILoggerProvider, ReadingLogger>());
        await host.StartAsync();

        await ChangeAsync("Mail/Batch", "many");

        Assert.Equal(10, host.Services.GetServices<ILoggerProvider>().OfType<ReadingLogger>().Single().BatchAtRejection);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_applications_own_IOptions_stays_in_use(bool isOpen)
    {
        using IHost host = await BuildAsync(builder =>
            builder.Services.AddSingleton(isOpen ? typeof(IOptions<>) : typeof(IOptions<Mail>), isOpen ? typeof(OwnOptions<>) : typeof(OwnOptions<Mail>)));

        await host.StartAsync();

        Assert.Equal(10, Assert.IsType<OwnOptions<Mail>>(host.Services.GetRequiredService<IOptions<Mail>>()).Value.Batch);
    }

    private async Task<IHost> BuildAsync(Action<ICoordinationBuilder>? add = null)
    {
        await WriteAsync("/config/Mail/Batch", "10");
        return BuildHost((static builder => builder.AddLiveOptions<Mail>("Mail")) + add);
    }

    private async Task<ConfigurationInstance> ChangeAsync(string path, string value)
    {
        await WriteAsync($"/config/{path}", value);
        return Assert.Single(await (await ConfigurationRollout.BeginAsync(Writer, "/config")).WaitAsync(Hang.Limit));
    }

    public sealed class Mail
    {
        public int Batch { get; set; }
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

    public sealed class ReadingLogger(IOptions<Mail> mail) : ILoggerProvider, ILogger
    {
        public int BatchAtRejection { get; private set; }

        public ILogger CreateLogger(string categoryName) => this;

        public bool IsEnabled(LogLevel logLevel) => true;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (exception is not null)
                BatchAtRejection = mail.Value.Batch;
        }

        public void Dispose()
        {
        }
    }
}
