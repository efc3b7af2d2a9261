using System.Collections.Concurrent;
using System.Diagnostics;
using Coordination.Client;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Recipes.Tests;

[Collection(nameof(ProcessWideTracing))]
public sealed class ConfigurationTraceTests : ConfigurationFixture
{
    [Fact]
    public async Task Loading_configuration_creates_no_trace_spans()
    {
        string root = $"/{Guid.NewGuid():N}";
        await WriteAsync($"{root}/a", "1");
        ConcurrentQueue<Activity> spans = new();
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name.StartsWith("Coordination", StringComparison.Ordinal),
            Sample = static (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllData,
            ActivityStopped = span =>
            {
                if (span.TagObjects.Any(tag => tag.Value?.ToString()?.Contains(root, StringComparison.Ordinal) == true))
                    spans.Enqueue(span);
            },
        };
        ActivitySource.AddActivityListener(listener);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration["ConnectionStrings:Coordination"] = Server.ConnectionString;
        builder.AddCoordination().UseTestClock().AddConfiguration(root, static source => source.ConnectTimeout = Hang.Limit);

        using IHost host = builder.Build();

        Assert.Empty(spans);
        await host.Services.GetRequiredService<ICoordinationClient>().ExistsAsync(root);
        Assert.Single(spans);
    }
}
