using System.Threading.Channels;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes.Tests;

public sealed class DeferredOptionsTests : HostFixture
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Observing_reads_no_lazy_value_or_task_and_emits_only_related_changes(bool isPending)
    {
        int created = 0;
        await WriteAsync("/config/Api/Port", "1");
        using IHost host = BuildHost(builder => builder.AddLiveOptions<Api>("Api").Services.AddOptions<Api>().Configure<IConfiguration>((api, root) =>
        {
            string? address = root["Address"];
            api.Connection = new(() => $"{address} {Interlocked.Increment(ref created)}");
            api.Database = new(api.Connection);
            api.Token = isPending ? new TaskCompletionSource<string>().Task : Task.FromResult("token");
        }));
        await host.StartAsync();
        var seen = Channel.CreateUnbounded<Api>();
        IObservable<Api> values = host.Services.GetRequiredService<IObservable<Api>>();
        using IDisposable subscription = await Task.Run(() => values.Subscribe(api => seen.Writer.TryWrite(api))).WaitAsync(Hang.Limit);
        Assert.Equal(1, (await NextAsync()).Port);

        await WriteAsync("/config/Unrelated", "1");
        await (await ConfigurationRollout.BeginAsync(Writer, "/config")).WaitAsync(Hang.Limit);
        await WriteAsync("/config/Unrelated", "2");
        await (await ConfigurationRollout.BeginAsync(Writer, "/config")).WaitAsync(Hang.Limit);
        await WriteAsync("/config/Api/Port", "2");
        Assert.Equal((2, 0), ((await NextAsync()).Port, created));

        await WriteAsync("/config/Address", "db");
        Assert.Equal("db 1", (await NextAsync()).Database!.Open);

        Task<Api> NextAsync() => seen.Reader.ReadAsync().AsTask().WaitAsync(Hang.Limit);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_change_in_another_source_that_reaches_only_a_lazy_value_is_emitted(bool isLive)
    {
        await WriteAsync("/config/Api/Port", "1");
        using IHost host = BuildHost(builder =>
        {
            if (isLive)
                builder.AddLiveOptions<Api>("Api");
            else
                builder.Services.AddOptions<Api>().BindConfiguration("Api");
            builder.Services.AddOptions<Api>().Configure<IConfiguration>(Connect);
        });
        var seen = Channel.CreateUnbounded<Api>();
        using IDisposable subscription = host.Services.GetRequiredService<IOptionsMonitor<Api>>().Observe().Subscribe(api => seen.Writer.TryWrite(api));
        Assert.True(seen.Reader.TryRead(out _));

        var root = (IConfigurationRoot)host.Services.GetRequiredService<IConfiguration>();
        root.Providers.First().Set("Address", "db");
        root.Reload();

        Assert.Equal("db", (await seen.Reader.ReadAsync().AsTask().WaitAsync(Hang.Limit)).Connection!.Value);
    }

    [Fact]
    public async Task A_change_of_a_key_that_only_a_lazy_value_reads_is_emitted()
    {
        await WriteAsync("/config/Address", "old");
        using IHost host = BuildHost(static builder => builder.AddLiveOptions<Api>("Api").Services.AddOptions<Api>()
            .Configure<IConfiguration>(static (api, root) => api.Connection = new(() => root["Address"]!)));
        await host.StartAsync();
        var seen = Channel.CreateUnbounded<string>();
        using IDisposable subscription = host.Services.GetRequiredService<IObservable<Api>>().Subscribe(api => seen.Writer.TryWrite(api.Connection!.Value));
        Assert.Equal("old", await seen.Reader.ReadAsync().AsTask().WaitAsync(Hang.Limit));

        await WriteAsync("/config/Address", "new");

        Assert.Equal("new", await seen.Reader.ReadAsync().AsTask().WaitAsync(Hang.Limit));
    }

    [Fact]
    public async Task IOptions_has_a_change_that_reaches_only_a_lazy_value()
    {
        await WriteAsync("/config/Address", "old");
        using IHost host = BuildHost(static builder => builder.AddLiveOptions<Api>("Api").Services.AddOptions<Api>().Configure<IConfiguration>(Connect));
        Assert.Equal("old", host.Services.GetRequiredService<IOptions<Api>>().Value.Connection!.Value);
        await host.StartAsync();

        await WriteAsync("/config/Address", "new");

        ConfigurationInstance instance = Assert.Single(await (await ConfigurationRollout.BeginAsync(Writer, "/config")).WaitAsync(Hang.Limit));
        Assert.Equal((RolloutState.Applied, "new"), (instance.State, host.Services.GetRequiredService<IOptions<Api>>().Value.Connection!.Value));
    }

    private static void Connect(Api api, IConfiguration root)
    {
        string address = root["Address"] ?? "";
        api.Connection = new(() => address);
    }

    public sealed class Database(Lazy<string> connection)
    {
        public string Open => connection.Value;
    }

    public sealed class Api
    {
        public int Port { get; set; }

        public Lazy<string>? Connection { get; set; }

        public Database? Database { get; set; }

        public Task<string>? Token { get; set; }
    }
}
