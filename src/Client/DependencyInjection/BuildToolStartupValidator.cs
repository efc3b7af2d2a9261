using Microsoft.Extensions.Options;

namespace Coordination.Client;

/// <summary>
/// Limits <c>ValidateOnStart</c> to the clients' own options under a build tool. The application's options may require values that only
/// the servers have.
/// </summary>
internal sealed class BuildToolStartupValidator(IEnumerable<CoordinationBuilder> clients, IOptionsMonitor<CoordinationOptions> options)
    : IStartupValidator
{
    public void Validate()
    {
        foreach (CoordinationBuilder client in clients)
            _ = options.Get(client.OptionsName);
    }
}
