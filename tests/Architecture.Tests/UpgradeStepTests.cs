using Coordination.Testing;

namespace Coordination.Architecture.Tests;

/// <summary>Tests the rule of the release tests: what the docs show may be removed only with an upgrade step, and anything else freely.</summary>
public sealed class UpgradeStepTests
{
    private const string Api = """
        public class Client { public Handle Acquire() => null; public void Tune() { } }
        public class Handle { internal Handle() { } public int Token; public int Size; }
        public class Options { public Options(int size) { } public static void Parse<T, U>() { } }
        public class Plumbing { public int Token; }
        public class LockedAttribute : System.Attribute;
        public static class Setup { public static void AddClient(this int services) { } }
        """;

    private const string ApiDocs = """
        Plumbing does not need a `Client`. Tune its Size with `Options.Parse`.

        ```csharp
        services.AddClient([Locked] () => { });
        int token = client.Acquire().Token;
        ```
        """;

    private static readonly string[] Command = ["command coordination config set", "command coordination config set --wait"];

    [Theory]
    [InlineData("command coordination config set --wait", "Add `--wait`.", "Remove `--wait`.", "Use `config set --wait-for`.")]
    [InlineData("command coordination config set", "| `set KEY` |", "Replace `config set`.", "Use `config get`, not config set.")]
    [InlineData("setting a.port or A_PORT", "| `a.port` | 80 |", "Unset `A_PORT`.", "Set `a.portal`.")]
    [InlineData("log event Client 18 Refused", "| 18 | Warning |", "Warnings 7, 9 and\n  18 are gone.", "It takes 18 s; see event 180.")]
    [InlineData("log event Client 18 Refused {Path}", "| `Refused` |", "Event 18 has no path.", "Set `Path`.")]
    [InlineData("tool exit code 26", "| 26 | You declined. |", "Exit code 26 is now 2.", "Exit code 2 is new.")]
    [InlineData("route GET /commands/crst", "Call `crst`.", "Replace `/commands/crst`.", "Use `/commands`.")]
    [InlineData("chart value tls.enabled", "`tls: { enabled: true }`", "Drop `tls.enabled`.", "Set `tls`.")]
    [InlineData("metric or tag coordination.commits", "`coordination.commits`", "Drop `coordination.commits`.", "Use `coordination`.")]
    [InlineData("coordination locks: $[].holders[] Object", "`jq .holders`", "Read `holders` as text.", "Run `locks` for the holders.")]
    public void A_removed_name_fails_only_if_it_is_documented_and_has_no_upgrade_step(string item, string docs, string step, string unrelated)
    {
        Assert.StartsWith($"{item}: removed.", Assert.Single(NameBreaks([item], docs, unrelated)), StringComparison.Ordinal);
        Assert.Empty(NameBreaks([item], docs, step));
        Assert.Empty(NameBreaks([item], docs: unrelated, step: ""));
        Assert.Empty(NameListing.Breaks([item], current: [item], Steps("")));
    }

    [Fact]
    public void A_flag_is_documented_and_removed_together_with_its_command()
    {
        Assert.Empty(NameListing.Documented(Command, new("`lock --wait`")));
        Assert.Empty(NameBreaks(Command, "`config set --wait`", "Replace `config set`."));
        Assert.Single(NameBreaks(Command, "`config set --wait`", "Use `set --wait`."));
        Assert.Single(NameListing.Breaks(Command, current: Command[..1], Steps("Run `config set` again.")));
    }

    [Theory]
    [InlineData("public Handle Acquire() => null;", "", "Acquire")]
    [InlineData("Handle Acquire()", "object Acquire()", "Acquire")]
    [InlineData("public int Token; public int Size;", "public int Size;", "Token")]
    [InlineData("Options(int size)", "Options(long size)", "Options")]
    [InlineData("public class Options", "internal class Options", "Options")]
    [InlineData("public class LockedAttribute", "internal class LockedAttribute", "Locked")]
    [InlineData("Parse<T, U>", "Read<T, U>", "Parse")]
    [InlineData("public static class Setup", "internal static class Setup", "AddClient")]
    public void A_change_to_the_documented_api_fails_unless_it_has_an_upgrade_step(string code, string replacement, string name)
    {
        string changed = Api.Replace(code, replacement, StringComparison.Ordinal);

        Assert.Contains($"name `{name}`", Assert.Single(ApiBreaks(changed, "Replace `Client.Tune`.")), StringComparison.Ordinal);
        Assert.Empty(ApiBreaks(changed, $"Replace `{name}`."));
    }

    [Theory]
    [InlineData("public void Tune() { }")]
    [InlineData("public int Size;")]
    [InlineData("public class Plumbing { public int Token; }")]
    public void Removing_undocumented_api_needs_no_upgrade_step(string code)
    {
        Assert.Contains(code, Api, StringComparison.Ordinal);
        Assert.Empty(ApiBreaks(Api.Replace(code, "", StringComparison.Ordinal), step: ""));
    }

    [Fact]
    public void Only_the_upgrade_steps_after_the_release_count()
    {
        ShownNames steps = Steps("Replace `New`.\n\n#### Servers\n\nReplace `Nested`.");

        Assert.Equal(["New", "Nested"], ((string[])["Summary", "New", "Nested", "Added", "Earlier"]).Where(steps.Contains));
        Assert.Throws<InvalidDataException>(static () => ShownNames.InUpgradeSteps("# Changelog\n\n## 1.0.0 (unreleased)\n", "1.0.0"));
    }

    private static IEnumerable<string> NameBreaks(string[] removed, string docs, string step) =>
        NameListing.Breaks(NameListing.Documented(removed, new(docs)), current: [], Steps(step));

    private static IEnumerable<string> ApiBreaks(string changed, string step)
    {
        string[] listing = [.. ApiListing.Of(Snippet.Load(Api))];
        return ApiComparer.Breaks(new DocumentedApi(listing, new(ApiDocs)).PartOf(listing), Snippet.Load(changed), Steps(step));
    }

    private static ShownNames Steps(string step) => ShownNames.InUpgradeSteps(
        $"""
        # Changelog

        ## 1.1.0 (unreleased)

        `Summary`

        ### Before you upgrade to 1.1.0

        {step}

        ### Added

        `Added`

        ## 1.0.0

        ### Before you upgrade to 1.0.0

        `Earlier`
        """,
        "1.0.0");
}
