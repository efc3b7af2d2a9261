using Coordination.Client;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Coordination.DataProtection;

/// <summary>
/// Fails the start if the keys were refused. ASP.NET Core's own hosted service, which is registered earlier, has loaded them and only logged
/// the failure. Relying on that attempt means that an outage neither fails the start nor delays it a second time.
/// </summary>
internal sealed class KeyAccessAtStart(IOptions<KeyManagementOptions> options) : IHostedService
{
    public Task StartAsync(CancellationToken cancellationToken) =>
        BuildTool.Current is null && options.Value.XmlRepository is ZnodeXmlRepository { Access.Refusal: { } refusal }
            ? throw new InvalidOperationException(OneLine(refusal))
            : Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
