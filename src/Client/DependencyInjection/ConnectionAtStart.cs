using Coordination.Protocol;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Coordination.Client;

/// <summary>
/// Delays the application's startup until the client is connected, if <see cref="CoordinationOptions.WaitForConnectionAtStart"/> is set. An
/// in-process server may not be running yet in <see cref="StartingAsync"/>, so its client waits in <see cref="StartedAsync"/>.
/// </summary>
internal sealed class ConnectionAtStart(IServiceProvider services, string optionsName, object? key) : IHostedLifecycleService
{
    /// <inheritdoc/>
    public Task StartingAsync(CancellationToken cancellationToken) => WaitAsync(inProcess: false, cancellationToken);

    /// <inheritdoc/>
    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <inheritdoc/>
    public Task StartedAsync(CancellationToken cancellationToken) => WaitAsync(inProcess: true, cancellationToken);

    /// <inheritdoc/>
    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <inheritdoc/>
    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <inheritdoc/>
    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private async Task WaitAsync(bool inProcess, CancellationToken cancellationToken)
    {
        if (BuildTool.Current is not null)
            return;

        CoordinationOptions options = services.GetRequiredService<IOptionsMonitor<CoordinationOptions>>().Get(optionsName);
        if (inProcess != (options.ConnectionString.Length == 0))
            return;

        // The quorum may need this host's own member, whose hosted service can come after this one.
        if (options.WaitForConnectionAtStart && services.GetService<IHostedServer>() is { } server)
            await server.StartAsync(cancellationToken);

        // Recovery must not wait for this instance's first call, because other instances may be waiting for its predecessor's locks.
        if (options.WaitForConnectionAtStart)
            await CoordinationBuilder.ClientOf(services, key).ConnectAsync(cancellationToken);
        else if (options.RecoveryDirectory is not null)
            GuaranteedDeletes.Leave(CoordinationBuilder.ClientOf(services, key).ConnectAsync(CancellationToken.None).AsTask());
    }
}
