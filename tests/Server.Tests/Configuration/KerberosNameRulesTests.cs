using Coordination.Server.Configuration;

namespace Coordination.Server.Tests.Configuration;

public sealed class KerberosNameRulesTests
{
    [Theory]
    [InlineData("DEFAULT", false, false, "kafka/b1@HOME", "kafka/b1@HOME")]
    [InlineData("DEFAULT", true, false, "kafka/b1@HOME", "kafka@HOME")]
    [InlineData("DEFAULT", false, true, "kafka/b1@HOME", "kafka/b1")]
    [InlineData("DEFAULT", true, true, "kafka/b1@HOME", "kafka")]
    [InlineData(@"RULE:[1:$1@$0](.*@AD\.COM)s/@.*// DEFAULT", true, true, "bob@AD.COM", "bob")]
    [InlineData(@"RULE:[1:$1@$0](.*@AD\.COM)s/@.*//", true, true, "bob@AD.COM.EVIL", "bob@AD.COM.EVIL")]
    [InlineData("RULE:[2:$2-$1]RULE:[1:$1]", true, false, "a/b@X", "b-a@X")]
    [InlineData("RULE:[1:$1]s/a/o/", true, true, "banana@X", "bonana")]
    [InlineData("RULE:[1:$1]s/a/o/g", true, true, "banana@X", "bonono")]
    [InlineData(@"RULE:[1:$1]s/(.+)/$1\$/", true, true, "pc@X", "pc$")]
    [InlineData(@"RULE:[1:$1@$0](.*@\QAD.COM\E$)s/@\QAD.COM\E$//", true, true, "bob@AD.COM", "bob")]
    [InlineData(@"RULE:[1:$1@$0](.*@\QAD.COM\E$)s/@.*//", true, true, "bob@ADXCOM", "bob@ADXCOM")]
    [InlineData("RULE:[1:$1@$0]s/@(?=CORP).*//", true, true, "bob@CORP.COM", "bob")]
    [InlineData(@"RULE:[1:$1]s/[^\p{L}\t]//g", true, true, "j\u00f6rg7@X", "j\u00f6rg")]
    [InlineData("RULE:[1:$1]s/(.*)/$10/", true, true, "bob@X", "bob0")]
    [InlineData(@"RULE:[1:$1]s/\W/_/g", true, true, "j\u00f6rg@X", "j_rg")]
    [InlineData("RULE:[1:$1]s/(?i)kafka/broker/", true, true, "KAFKA@X", "broker")]
    [InlineData("RULE:[1:$1]s/(?i)kafka/broker/", true, true, "\u212aafka@X", "\u212aafka")]
    public void Principal_is_mapped_by_the_first_matching_rule(string rules, bool removeHost, bool removeRealm, string principal, string expected) =>
        Assert.Equal(expected, Create(rules, removeHost, removeRealm).Map(principal));

    [Theory]
    [InlineData("DEFAULT", "admin@ELSEWHERE")]
    [InlineData("DEFAULT", "admin/a/b@HOME")]
    [InlineData("DEFAULT", @"admin\@HOME@ELSEWHERE")]
    [InlineData("RULE:[1:$1@$0] DEFAULT", "admin@HOME")]
    [InlineData("RULE:[1:$1]s/.*//", "admin@HOME")]
    public void Principal_that_no_rule_maps_keeps_its_full_name(string rules, string principal) =>
        Assert.Equal(principal, Create(rules, true, true).Map(principal));

    [Theory]
    [InlineData("default")]
    [InlineData("RULE:[1:$2]")]
    [InlineData("RULE:[1:$x]")]
    [InlineData("RULE:[1:$1](*)")]
    [InlineData("RULE:[1:$1]s/a/b/L")]
    [InlineData("RULE:[1:$10]")]
    [InlineData("RULE:[1:$1]s/.*/$1/")]
    [InlineData("RULE:[1:$1]s/.*/$&/")]
    [InlineData(@"RULE:[1:$1]s/a/b\/")]
    [InlineData("RULE:[1:$1]([a-z&&[^b]]+)")]
    [InlineData("RULE:[1:$1]([a-z-[b]]+)")]
    [InlineData("RULE:[1:$1]s/(?<first>a)(b)/$1/")]
    [InlineData("RULE:[1:$1](a{,2})")]
    public void Invalid_Kerberos_name_rule_prevents_the_start(string rules) => Assert.StartsWith(
        "security.auth_to_local: ", Assert.Throws<ServerConfigurationException>(() => Create(rules, true, true)).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData(new byte[] { }, "not a keytab")]
    [InlineData(new byte[] { 35, 32 }, "not a keytab")]
    [InlineData(new byte[] { 5, 2, 0, 0, 0, 9, 0, 1 }, "damaged")]
    [InlineData(new byte[] { 5, 2, 0x80, 0, 0, 0 }, "damaged")]
    public void Damaged_keytab_is_refused_with_an_error_that_gives_the_cause(byte[] content, string expected)
    {
        using ConfigurationFixture files = new();
        string path = files.Write("keytab", "", _ => content);
        ServerConfigurationException rejection = Assert.Throws<ServerConfigurationException>(() => KerberosFiles.PrincipalsIn(path));
        Assert.Contains(expected, rejection.Message, StringComparison.Ordinal);
    }

    private static KerberosNameRules Create(string rules, bool removeHost, bool removeRealm) =>
        new(new ServerKerberosOptions { NameRules = rules, RemoveHostFromPrincipal = removeHost, RemoveRealmFromPrincipal = removeRealm }, "HOME");
}
