using Coordination.Client;
using Coordination.Recipes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.ReleaseData;

/// <summary>Stores whole lists in two layouts, and runs an application that saves them in a fallback directory.</summary>
internal static class ListContent
{
    public static async Task WriteAsync(ICoordinationClient client, string connectionString, string fallbackDirectory)
    {
        foreach (ConfigurationLayout layout in (ConfigurationLayout[])[ConfigurationLayout.KeyPerZnode, ConfigurationLayout.JsonDocument])
        {
            var writer = new ConfigurationWriter(client, $"/lists/{layout}", layout);
            await writer.ImportAsync("""{ "Admins": ["a", "b"], "Blocked": [] }""");
            await writer.SetAsync("Hosts:0", "a");

            // Without its first element, the list needs a mark in a JSON document too.
            await writer.RemoveAsync("Admins:0");
        }

        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = "shop", EnvironmentName = "Production" });
        builder.Configuration["Coordination:FallbackDirectory"] = fallbackDirectory;
        builder.AddCoordination(connectionString).AddConfiguration("/lists/KeyPerZnode");
        using IHost host = builder.Build();
        await host.StartAsync();
        await HostedContent.WaitAsync(() => Task.FromResult(Directory.Exists(fallbackDirectory) && Directory.GetFiles(fallbackDirectory, "*.json") is [_]));
        await host.StopAsync();
    }
}
