using Microsoft.CodeAnalysis;

namespace Coordination.Architecture.Tests;

/// <summary>Tests the rule of <see cref="ReleasedDocsTests"/>: only a step that names a break excuses it.</summary>
[Trait("Category", "Gate")]
public sealed class UpgradeStepTests
{
    [Theory]
    [InlineData("Console.WriteLine(\"a\".Size);", "Size")]
    [InlineData("Console.WriteLine(new Plumbing());", "Plumbing")]
    [InlineData("Task.Run(() => Console.Shout()).Wait();", "Shout")]
    [InlineData("Guid.Parse(args);", "Parse")]
    [InlineData("Guid.Parse(text: \"a\");", "Parse")]
    [InlineData("_ = new Random(args);", "Random")]
    [InlineData("int text = await File.ReadAllTextAsync(\"a\");", "ReadAllTextAsync")]
    [InlineData("return; class Own : IDisposable;", "IDisposable")]
    public void A_broken_example_passes_only_if_a_step_names_what_broke(string program, string name)
    {
        Diagnostic failure = Assert.Single(Examples.ProgramFailures("page.md", program));

        Assert.Contains($"name `{name}`", Steps($"{name} is gone. Use `WriteLine`, `Run`, `args` or `text`.").Check(failure), StringComparison.Ordinal);
        Assert.Null(Steps($"Replace `{name}`.").Check(failure));
    }

    [Theory]
    [InlineData("--wait", "Remove `--wait`.", "Use `config set --wait-for`.")]
    [InlineData("a.port", "Unset `a.port`.", "Set `a.portal`.")]
    [InlineData("18", "Warnings 7, 9 and\n  18 are gone.", "It takes 18 s; see event 180.")]
    public void A_removed_name_passes_only_if_a_step_has_the_whole_name(string name, string step, string unrelated)
    {
        Assert.NotNull(Steps(unrelated).Check(name, "Removed."));
        Assert.Null(Steps(step).Check(name, "Removed."));
    }

    [Fact]
    public void Only_the_upgrade_steps_after_the_release_count()
    {
        UpgradeSteps steps = Steps("Replace `New`.\n\n#### Servers\n\nReplace `Nested`.");

        Assert.Equal(["New", "Nested"], ((string[])["Summary", "New", "Nested", "Added", "Earlier"]).Where(name => steps.Check(name, "") is null));
        Assert.Throws<InvalidDataException>(static () => new UpgradeSteps("# Changelog\n\n## 1.0.0 (unreleased)\n", "1.0.0"));
    }

    [Fact]
    public void Names_are_read_from_API_listings_and_string_literals()
    {
        const string Listing = """
            sealed class Shop.Box<T> : IEquatable<Box<T>>
                public (int Count, Task<T> Next) Take<TKey>(TKey key = default(TKey))
                public IReadOnlyList<T> Items { get; }
                public static readonly Box<T> Empty

            enum Shop.Size
                Small = 1

            static class Shop.Plumbing
                public static int Length { get; }
                public static void AddShop(this IServiceCollection services)
            """;

        Assert.Equal(
            ["Box", "Take", "Box.Take", "Items", "Box.Items", "Empty", "Box.Empty", "Size", "Small", "Size.Small", "Plumbing", "AddShop", "Plumbing.AddShop"],
            ProductNames.InApi(Listing.ReplaceLineEndings("\n"), static type => type != "Plumbing"));
        Assert.Equal(["--wait", "coordination.commits"], ProductNames.InSource("""Add("--wait", "Pass --force.", "coordination.commits", "a");"""));
    }

    private static UpgradeSteps Steps(string step) => new(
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
