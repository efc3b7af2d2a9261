using Coordination.Server;
using Coordination.Server.Configuration;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests;

/// <summary>Compares the principal mapping rules with those of Apache's <c>KerberosName</c> class.</summary>
public sealed class KerberosNameTests
{
    private static readonly string[] Common =
    [
        "DEFAULT",
        @"RULE:[1:$1@$0](.*@\QAD.COM\E$)s/@\QAD.COM\E$// RULE:[2:$1@$0](.*@\QAD.COM\E$)s/@\QAD.COM\E$// DEFAULT",
        @"RULE:[2:$1@$0]([ab]b@.*AD\.COM)s/.*/hdfs/",
        @"RULE:[1:$1@$0](^.*@AD\.COM$)s/^(.*)@AD\.COM$/$1/g",
        @"RULE:[1:$1]s/(?i)^([a-k]+)[\w.-]*/$1/",
        @"RULE:[1:$1]s/(\.\w+)+$//",
        "RULE:[1:$1]s/(.*)/$10/",
        "RULE:[2:$2-$01]",
    ];

    private static readonly string[] Principals =
    [
        "a@AD.COM", "ab@HOME", "aab.ba@AD.COM", "Ab-1_k@ADXCOM", "bb/a.b@AD.COM", "abab@X", "\u212a\u00e4\u0661\u00a0b@X", "a b]&^$@X",
    ];

    private static readonly string[] PatternParts =
    [
        .. """
        a a b b k A 1 . . .* .+ - & ] } { ^ $ | | * * + + ? ? *? +? ?? *+ {2} {1,} {0,2} {,2} ( ( ( ) ) ) (?: (?i) (?= (?=a) (?!b) (?!.*a) (?<n> (a) (a|b) (a*) (.) (ab|a)
        (b|) (a?b) (.b) [ [ [^ ] [ab] [^a] [a-k] [A-b] [\w-.] [a-] []a] [^\W] [\s\d] [a-c-k] && [a-k-[b]] \d \D \w \W \s \S \b \A \z \Z \1 \. \- \\ \$
        \Q \E \Q.\E \Q]-\E \x61 \u0062 \t \p{L} \p{Lower} \h \_ \< \0141
        """.Split([' ', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries),
    ];

    private static readonly string[] ReplacementParts = ["x", "<", "0", "$0", "$0", "$1", "$1", "$2", "$01", @"\$", @"\\", @"\1", "$", "$$", "$&", "${1}", @"\"];

    [Fact]
    public async Task A_Kerberos_principal_mapping_rule_either_gives_the_same_result_as_in_Apache_or_is_rejected()
    {
        Peers.Require(Peer.Apache);
        Random random = new(26);
        string[] generated = [.. Enumerable.Range(0, TestScale.Of(60_000, 60_000, 600_000)).Select(_ => Generate(random)).Distinct(StringComparer.Ordinal)];
        string[] rules = [.. Common, .. generated.Where(static rule => Record.Exception(() => Create(rule)) is not ServerConfigurationException)];
        Assert.True(rules.Length > generated.Length / 10, $"Only {rules.Length} rules were accepted.");

        using TempDirectory home = new();
        string[] files = [home.Combine("rules"), home.Combine("principals"), home.Combine("results")];
        await File.WriteAllLinesAsync(files[0], rules, Cancellation);
        await File.WriteAllLinesAsync(files[1], Principals, Cancellation);
        await File.WriteAllTextAsync(home.Combine("krb5.conf"), "[libdefaults]\ndefault_realm = HOME\n", Cancellation);
        await ProcessRunner.CheckAsync(
            Peers.Java,
            [
                "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", $"-Djava.security.krb5.conf={home.Combine("krb5.conf")}",
                .. JavaProgram.Arguments("KerberosNames", Peers.ZooKeeperClassPath), .. files,
            ],
            null,
            Cancellation);

        string[] apache = await File.ReadAllLinesAsync(files[2], Cancellation);
        Assert.Equal(rules.Length * Principals.Length, apache.Length);
        string[] differences =
        [
            .. rules.Select(static rule => (Text: rule, Rules: Create(rule)))
                .SelectMany(static rule => Principals.Select(principal => (rule.Text, Principal: principal, Id: rule.Rules.Map(principal))))
                .Zip(apache)
                .Where(static pair => pair.First.Id != pair.Second)
                .Select(static pair => $"{pair.First.Text} maps {pair.First.Principal} to '{pair.First.Id}', Apache to '{pair.Second}'"),
        ];
        TestContext.Current.TestOutputHelper!.WriteLine($"Compared {rules.Length} rules.");
        Assert.True(differences.Length == 0, $"{differences.Length} differences:\n{string.Join('\n', differences.Take(30))}");
    }

    private static string Generate(Random random)
    {
        string pattern = string.Concat(random.GetItems(PatternParts, random.Next(1, 6)));
        return random.Next(4) == 0
            ? $"RULE:[1:$1]({pattern}.*)"
            : $"RULE:[1:$1]s/{pattern}/{string.Concat(random.GetItems(ReplacementParts, random.Next(1, 3)))}/{(random.Next(2) == 0 ? "g" : "")}";
    }

    private static KerberosNameRules Create(string rules) =>
        new(new ServerKerberosOptions { NameRules = rules, RemoveHostFromPrincipal = true, RemoveRealmFromPrincipal = true }, "HOME");
}
