using Coordination.Client;
using Coordination.Testing;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.Recipes.Tests;

public sealed class DataProtectionTests
{
    [Fact]
    public async Task Data_protection_without_a_reachable_server_fails_and_names_the_address()
    {
        var services = new ServiceCollection();
        services.AddLogging();
        services.AddCoordination(static o => (o.ConnectionString, o.OperationTimeout) = ("127.0.0.1:1", TimeSpan.FromMilliseconds(200)))
            .PersistDataProtectionKeys();
        await using ServiceProvider provider = services.BuildServiceProvider();

        Exception error = Assert.ThrowsAny<Exception>(() => provider.GetDataProtector("cookies").Protect("ann"));

        Assert.Contains("127.0.0.1:1", error.ToString(), StringComparison.Ordinal);
    }
}
