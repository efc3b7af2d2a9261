using System.Text;
using Coordination.Client;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>An embedded server, a client that writes to it, and configuration sources that read <c>/config</c>.</summary>
public abstract class ConfigurationFixture : IAsyncLifetime
{
    private readonly List<IDisposable> _roots = [];

    protected Server.EmbeddedServer Server { get; private set; } = null!;

    protected CoordinationClient Writer { get; private set; } = null!;

    protected FakeLogCollector Log { get; } = new();

    public async ValueTask InitializeAsync()
    {
        Server = await FrozenTime.StartServerAsync();
        Writer = FrozenTime.CreateClient(Server.ConnectionString);
    }

    public async ValueTask DisposeAsync()
    {
        _roots.ForEach(static root => root.Dispose());
        await Writer.DisposeAsync();
        await Server.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    protected static Task UntilAsync(Func<bool> condition, string what) =>
        RecipeFixture.UntilAsync(condition, what);

    /// <summary>Lists every key, including those whose value is null.</summary>
    protected static string[] Dump(IConfiguration configuration) =>
        [.. configuration.AsEnumerable().Select(static pair => $"{pair.Key}={pair.Value ?? "(null)"}").Order(StringComparer.Ordinal)];

    /// <summary>
    /// Lists the keys ignoring case, because if two keys spell a section in different cases, .NET may list either spelling.
    /// </summary>
    protected static string[] DumpIgnoringKeyCase(IConfiguration configuration) =>
    [
        .. configuration.AsEnumerable().Select(static pair => $"{pair.Key.ToUpperInvariant()}={pair.Value ?? "(null)"}")
            .Order(StringComparer.Ordinal),
    ];

    protected Task WriteAsync(string path, string value) => WriteAsync(path, Encoding.UTF8.GetBytes(value));

    protected async Task WriteAsync(string path, ReadOnlyMemory<byte> data)
    {
        if (await Writer.ExistsAsync(path) is null)
            await Writer.CreateAsync(path, data, new() { CreateParents = true });
        else
            await Writer.SetAsync(path, data);
    }

    protected async Task<IConfigurationRoot> BuildAsync(Action<CoordinationConfigurationSource>? configure = null)
    {
        var source = new CoordinationConfigurationSource
        {
            ConnectionString = Server.ConnectionString,
            ReloadDelay = TimeSpan.Zero,
            ConnectTimeout = Hang.Limit,
        };
        configure?.Invoke(source);
        IConfigurationRoot root = await Task.Run(() => new ConfigurationBuilder().Add(source).Build());
        _roots.Add((IDisposable)root);
        ((CoordinationConfigurationProvider)root.Providers.Single()).Log.Attach(new FakeLogger(Log));
        return root;
    }
}
