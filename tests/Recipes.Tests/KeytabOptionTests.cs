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

    [Theory]
    [InlineData("zk.keytab", "", "zk.keytab")]
    [InlineData("zk.keytab", " ", "zk.keytab")]
    [InlineData("zk.keytab", null, "zk.keytab")]
    [InlineData("", "zk.keytab", "zk.keytab")]
    public void An_empty_value_under_one_name_keeps_the_keytab_under_the_other(string? keytab, string? keyTable, string expected)
    {
        ServerKerberosOptions bound = new();
        ServerKerberosOptions reversed = new() { KeyTable = keyTable, Keytab = keytab };

        new ConfigurationBuilder().AddInMemoryCollection([new("Keytab", keytab), new("KeyTable", keyTable)]).Build().Bind(bound);

        Assert.Equal((expected, expected), (bound.Keytab, reversed.Keytab));
    }

    [Fact]
    public void The_name_that_set_the_keytab_can_clear_it()
    {
        ServerKerberosOptions first = new() { Keytab = "zk.keytab" }, second = new() { KeyTable = "zk.keytab" };
        IConfiguration unrelated = new ConfigurationBuilder().AddInMemoryCollection([new("DefaultRealm", "SHOP")]).Build();
        unrelated.Bind(first);
        unrelated.Bind(second);

        (first.Keytab, second.KeyTable) = (null, null);

        Assert.Null(first.Keytab);
        Assert.Null(second.Keytab);
    }
}
