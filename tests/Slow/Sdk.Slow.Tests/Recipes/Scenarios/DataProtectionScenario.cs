using System.Xml.Linq;
using Coordination.Client;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes.Tests;

/// <summary>
/// Stores an ASP.NET Core data protection key. Every instance must then see exactly one copy. The API does not support cancellation.
/// </summary>
internal sealed class DataProtectionScenario : Scenario
{
    public override async Task PlayAsync(Stage stage, CancellationToken cancellationToken)
    {
        IXmlRepository repository = RepositoryOf(stage.Client, stage);
        IReadOnlyCollection<XElement> keys = await OnOwnThreadAsync(() =>
        {
            repository.StoreElement(new XElement("key", "secret"), "key-1");
            return repository.GetAllElements();
        });
        Assert.Equal("secret", Assert.Single(keys).Value);
    }

    public override async Task CheckAsync(Stage stage)
    {
        IReadOnlyCollection<XElement> keys = await OnOwnThreadAsync(RepositoryOf(stage.Others, stage).GetAllElements);
        Assert.Equal("secret", Assert.Single(keys).Value);
    }

    private static IXmlRepository RepositoryOf(ICoordinationClient client, Stage stage)
    {
        // The registered client replaces the one that AddCoordination would create.
        using ServiceProvider services = new ServiceCollection()
            .AddLogging()
            .AddSingleton(client)
            .AddCoordination("127.0.0.1:1").PersistDataProtectionKeys($"{stage.Root}/keys").Services
            .BuildServiceProvider();
        return services.GetRequiredService<IOptions<KeyManagementOptions>>().Value.XmlRepository!;
    }
}
