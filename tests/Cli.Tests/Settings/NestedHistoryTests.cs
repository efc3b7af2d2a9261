using Coordination.Recipes;

namespace Coordination.Cli.Tests.Settings;

public sealed class NestedHistoryTests
{
    [Fact]
    public async Task An_empty_history_names_the_roots_under_it_that_have_one()
    {
        await using TestTool tool = await TestTool.StartAsync();
        await new ConfigurationWriter(tool.Client, "/config/shop").SetAsync("Vat", "19");

        Assert.Contains("--root: /config/shop.", (await tool.SucceedAsync("config", "history")).Error, StringComparison.Ordinal);
        Assert.DoesNotContain("/config/shop", (await tool.SucceedAsync("config", "history", "--root", "/other")).Error, StringComparison.Ordinal);
    }
}
