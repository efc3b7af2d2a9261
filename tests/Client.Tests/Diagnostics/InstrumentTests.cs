using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.Client.Tests;

public sealed class InstrumentTests(EmbeddedServerFixture server) : IClassFixture<EmbeddedServerFixture>
{
    [Fact]
    public async Task Metric_names_and_units_match_the_documentation()
    {
        // The meter of clients without a host is replaced whenever another test disposes a host.
        await using ServiceProvider provider = new ServiceCollection()
            .AddCoordination(server.ConnectionString).UseTestClock().AddLocks().Services.BuildServiceProvider();
        _ = provider.GetRequiredService<IDistributedLockProvider>();
        var factory = provider.GetRequiredService<IMeterFactory>();
        var found = new ConcurrentDictionary<string, string?>();
        using MeterListener listener = new();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter.Name == CoordinationDiagnostics.MeterName && instrument.Meter.Scope == factory)
                found[instrument.Name] = instrument.Unit;
        };
        listener.Start();

        string[] page = await File.ReadAllLinesAsync(Path.Combine(Root(), "docs", "reference", "metrics.md"), Cancellation);
        IEnumerable<string> documented = page
            .Where(static line => line.StartsWith("| `coordination.", StringComparison.Ordinal))
            .Select(static line => line.Split('|'))
            .Where(static cells => cells[2].Trim() is "Counter" or "Gauge" or "Histogram" or "UpDownCounter")
            .Where(static cells => !cells[1].Contains("coordination.server.", StringComparison.Ordinal))
            .Select(static cells => $"{cells[1].Trim(' ', '`')} {cells[3].Trim(' ', '`')}");

        Assert.Equal(documented.Order(StringComparer.Ordinal), found.Select(static pair => $"{pair.Key} {pair.Value}").Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Disabling_client_telemetry_also_disables_recipe_telemetry(bool silent)
    {
        var services = new ServiceCollection();
        services.AddCoordination(options =>
        {
            options.ConnectionString = server.ConnectionString;
            options.DisableMetrics = options.DisableTracing = silent;
        }).UseTestClock().AddLocks();
        await using ServiceProvider provider = services.BuildServiceProvider();
        var factory = provider.GetRequiredService<IMeterFactory>();
        var received = new ConcurrentQueue<string>();
        string path = $"/{Guid.NewGuid():N}";
        using MeterListener meters = new();
        meters.InstrumentPublished = (instrument, _) =>
        {
            if (ReferenceEquals(instrument.Meter.Scope, factory))
                received.Enqueue(instrument.Name);
        };
        meters.Start();
        using ActivityListener spans = new()
        {
            ShouldListenTo = static source => source.Name == CoordinationDiagnostics.ActivitySourceName,
            Sample = static (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllData,
            ActivityStopped = span =>
            {
                if (span.GetTagItem("coordination.path") is string at && at.StartsWith(path, StringComparison.Ordinal))
                    received.Enqueue(span.OperationName);
            },
        };
        ActivitySource.AddActivityListener(spans);

        await using (await provider.GetRequiredService<IDistributedLockProvider>().CreateLockAt(path).AcquireAsync(cancellationToken: Cancellation))
        {
        }

        string[] ofRecipes = ["coordination.lock.acquire", "coordination.lock.wait.duration"];
        Assert.Equal(silent ? [] : ofRecipes, received.Intersect(ofRecipes).Order(StringComparer.Ordinal));
        Assert.Equal(silent, received.IsEmpty);
    }

    private static string Root()
    {
        string? at = AppContext.BaseDirectory;
        while (at is not null && !File.Exists(Path.Combine(at, "docs", "reference", "metrics.md")))
            at = Path.GetDirectoryName(at);
        return at ?? throw new DirectoryNotFoundException("No parent directory of the tests contains the documentation.");
    }
}
