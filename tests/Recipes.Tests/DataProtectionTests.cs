using Coordination.Client;
using Coordination.Testing;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.Recipes.Tests;

public sealed class DataProtectionTests
{
    [Theory]
    [InlineData("shop", "/keys", true)]
    [InlineData("/app", "/keys", true)]
    [InlineData("/keys", "shop", false)]
    [InlineData("/keys", "/app/", false)]
    [InlineData("/data-protection/keys", "/app", false)]
    public void A_path_and_a_name_that_may_be_swapped_are_refused(string path, string name, bool isRefused)
    {
        Exception? error = Record.Exception(() => new ServiceCollection().AddCoordination("127.0.0.1:1").PersistDataProtectionKeys(path, name));

        Assert.Equal(isRefused, error is not null);
        Assert.Equal(isRefused, error is ArgumentException { ParamName: "applicationName" });
    }

    [Fact]
    public void A_name_from_a_missing_setting_is_refused() => Assert.Throws<ArgumentNullException>(
        "applicationName", static () => new ServiceCollection().AddCoordination("127.0.0.1:1").PersistDataProtectionKeys(applicationName: null!));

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
