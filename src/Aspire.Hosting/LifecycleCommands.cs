using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;

namespace Coordination.Aspire.Hosting;

/// <summary>The dashboard's Start, Stop and Restart buttons. Aspire adds them only to resources that its orchestrator runs.</summary>
internal static class LifecycleCommands
{
    public static IResourceBuilder<CoordinationResource> WithLifecycleCommands(
        this IResourceBuilder<CoordinationResource> builder, Func<IServiceProvider, ServerRunner> runner)
    {
        Add(KnownResourceCommands.StartCommand, "Start", "Play", stops: false, starts: true);
        Add(KnownResourceCommands.StopCommand, "Stop", "Stop", stops: true, starts: false);
        Add(KnownResourceCommands.RestartCommand, "Restart", "ArrowCounterclockwise", stops: true, starts: true);
        return builder;

        void Add(string name, string displayName, string icon, bool stops, bool starts) => builder.WithCommand(
            name,
            displayName,
            async context =>
            {
                ServerRunner server = runner(context.Services);
                if (stops)
                    await server.StopServerAsync(context.CancellationToken);
                return starts && await server.StartServerAsync(context.CancellationToken) is { } error
                    ? CommandResults.Failure(error)
                    : CommandResults.Success();
            },
            new CommandOptions
            {
                IconName = icon,
                IsHighlighted = stops != starts,
                UpdateState = context => (context.ResourceSnapshot.State?.Text == KnownResourceStates.Running) == stops
                    ? ResourceCommandState.Enabled
                    : ResourceCommandState.Hidden,
            });
    }
}
