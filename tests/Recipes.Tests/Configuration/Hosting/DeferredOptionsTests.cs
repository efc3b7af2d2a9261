using System.Threading.Channels;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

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
        await WriteAsync("/config/Api/Port", "2");
        Assert.Equal((2, 0), ((await NextAsync()).Port, created));

        await WriteAsync("/config/Address", "db");
        Assert.Equal("db 1", (await NextAsync()).Database!.Open);

        Task<Api> NextAsync() => seen.Reader.ReadAsync().AsTask().WaitAsync(Hang.Limit);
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
