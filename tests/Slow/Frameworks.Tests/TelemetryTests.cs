using System.Diagnostics;
using OpenTelemetry;
using OpenTelemetry.Logs;
using OpenTelemetry.Trace;
using Serilog;

namespace Coordination.Frameworks.Tests;

public sealed class TelemetryTests : ApplicationFixture
{
    [Theory, MemberData(nameof(Sources))]
    [InlineData(Source.TlsEnsemble)]
    public async Task Serilog_uses_the_stored_sink_and_follows_its_override(Source source)
    {
        string file = Files.Combine("orders.log");
        await BuildAsync(
            source,
            ["Serilog:WriteTo:0:Name=File", $"Serilog:WriteTo:0:Args:path={file}", "Serilog:MinimumLevel:Override:Orders=Debug"],
            static builder => builder.Services.AddSerilog(
                (services, log) => log.ReadFrom.Configuration(builder.Configuration).ReadFrom.Services(services),
                preserveStaticLogger: true,
                writeToProviders: true));
        App.MapGet("/debug", static (ILoggerFactory logs) => logs.CreateLogger("Orders").IsEnabled(LogLevel.Debug));
        await App.StartAsync();

        Assert.Equal("true", await GetAsync("/debug"));
        Assert.Contains("Application started", await File.ReadAllTextAsync(file), StringComparison.Ordinal);
        await ChangeAsync("Serilog:MinimumLevel:Override:Orders=Error");
        await RespondsAsync("false", "/debug");
        await AssertQuietAsync();
    }

    [Theory, MemberData(nameof(Sources))]
    public async Task OpenTelemetry_exports_to_the_stored_endpoint(Source source)
    {
        using ActivitySource activities = new("Orders");
        await BuildAsync(
            source,
            [$"OTEL_EXPORTER_OTLP_ENDPOINT={Mock.Url}/stored", "OTEL_SERVICE_NAME=orders", "Logging:OpenTelemetry:IncludeScopes=true"],
            static builder => builder.Services.AddOpenTelemetry().WithTracing(static traces => traces.AddSource("Orders")).UseOtlpExporter(),
            local: [$"OTEL_EXPORTER_OTLP_ENDPOINT={Mock.Url}/local", "OTEL_EXPORTER_OTLP_PROTOCOL=http/protobuf"]);
        App.MapGet("/debug", static (ILoggerFactory logs) => logs.CreateLogger("Orders").IsEnabled(LogLevel.Debug));
        await App.StartAsync();

        Assert.Equal("false", await GetAsync("/debug"));
        await ChangeAsync("Logging:OpenTelemetry:LogLevel:Orders=Debug");
        await RespondsAsync("true", "/debug");
        activities.StartActivity("Order")!.Dispose();
        App.Services.GetRequiredService<TracerProvider>().ForceFlush();
        App.Services.GetRequiredService<LoggerProvider>().ForceFlush();
        await Eventually.HoldsAsync(() => Mock.Requests.Distinct().Count() >= 2, static () => "A signal was not exported.");
        Assert.Equal(["/stored/v1/logs", "/stored/v1/traces"], Mock.Requests.Distinct().Order(StringComparer.Ordinal));
        await AssertQuietAsync();
    }
}
