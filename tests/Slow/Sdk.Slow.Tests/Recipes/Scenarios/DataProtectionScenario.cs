using System.Xml.Linq;
using Coordination.Client;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes.Tests;

/// <summary>
/// Stores an ASP.NET Core data protection key, which every instance must then see exactly once. This API has no cancellation.
/// </summary>
internal sealed class DataProtectionScenario : Scenario
{
    public override async Task RunWorkloadAsync(ScenarioContext context, CancellationToken cancellationToken)
    {
        await using ServiceProvider services = ServicesOf(context.Client, context);
        IXmlRepository repository = RepositoryOf(services);
        IReadOnlyCollection<XElement> keys = await OnOwnThreadAsync(() =>
        {
            repository.StoreElement(new XElement("key", "secret"), "key-1");
            return repository.GetAllElements();
        });
        Assert.Equal("secret", Assert.Single(keys).Value);
    }

    public override async Task CheckAsync(ScenarioContext context)
    {
        await using ServiceProvider services = ServicesOf(context.Others, context);
        IReadOnlyCollection<XElement> keys = await OnOwnThreadAsync(RepositoryOf(services).GetAllElements);
        Assert.Equal("secret", Assert.Single(keys).Value);
    }

    private static IXmlRepository RepositoryOf(ServiceProvider services) =>
        services.GetRequiredService<IOptions<KeyManagementOptions>>().Value.XmlRepository!;

    // The registered client replaces the one that AddCoordination would create.
    private static ServiceProvider ServicesOf(ICoordinationClient client, ScenarioContext context) => new ServiceCollection()
        .AddLogging()
        .AddSingleton(client)
        .AddCoordination("127.0.0.1:1").PersistDataProtectionKeys($"{context.Root}/keys").Services
        .BuildServiceProvider();
}
