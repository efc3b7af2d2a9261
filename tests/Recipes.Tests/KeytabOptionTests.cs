using Coordination.Server;
using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes.Tests;

public sealed class KeytabOptionTests
{
    [Theory]
    [InlineData("Keytab")]
    [InlineData("KeyTable")]
    public void The_keytab_option_binds_from_configuration_as_Keytab_or_KeyTable(string name)
    {
        ServerSecurityOptions options = new();

        new ConfigurationBuilder().AddInMemoryCollection([new($"Kerberos:{name}", "zk.keytab")]).Build().Bind(options);

        Assert.Equal(("zk.keytab", "zk.keytab"), (options.Kerberos.Keytab, options.Kerberos.KeyTable));
    }
}
