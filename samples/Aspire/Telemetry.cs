using OpenTelemetry;
using OpenTelemetry.Trace;

namespace Microsoft.Extensions.Hosting;

internal static class Telemetry
{
    /// <summary>Sends traces and metrics to Aspire's dashboard, whose address the AppHost passes in the environment.</summary>
    public static void AddTelemetry(this IHostApplicationBuilder builder)
    {
        if (string.IsNullOrEmpty(builder.Configuration["OTEL_EXPORTER_OTLP_ENDPOINT"]))
            return;

        builder.Services.AddOpenTelemetry()
            .WithTracing(static tracing => tracing
                .AddAspNetCoreInstrumentation(static options => options.Filter = static context => context.Request.Path != "/health")
                .AddSource("Coordination", "System.Net.Http"))
            .WithMetrics(static metrics => metrics.AddMeter("Coordination"))
            .UseOtlpExporter();
    }
}
