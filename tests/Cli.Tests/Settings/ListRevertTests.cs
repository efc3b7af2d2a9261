using System.Text.Json;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;

namespace Coordination.Cli.Tests.Settings;

/// <summary>A list's elements are stored by position, so a revert must not write into an element that may have become another.</summary>
public sealed class ListRevertTests : IAsyncLifetime
{
    private TestTool _tool = null!;

    private ConfigurationWriter Writer => field ??= new(_tool.Client, "/config");

    public async ValueTask InitializeAsync() => _tool = await TestTool.StartAsync();

    public ValueTask DisposeAsync() => _tool.DisposeAsync();

    /// <summary>Each list is one revision, and the second is reverted. A null result stands for a refusal.</summary>
    [Theory]
    [InlineData("Old+ Search- Payments+; Old+ Search+ Payments+; Search+ Payments+", null)]
    [InlineData("a+ b+ c+; b+ c+; b- c+", null)]
    [InlineData("a- b+; a+ b+; b+ a+", null)]
    [InlineData("a+ b-; a+ b+; a+ b+ c+", "a+ b- c+")]
    [InlineData("a+ b-; a+ b+; a- b+", "a- b-")]
    [InlineData("a+ b-; a+ b+; b+; a+ b+", "a+ b-")]
    [InlineData("a+; a+ b+; a+ b+ c+", "a+ c+")]
    public async Task A_revert_is_refused_only_if_an_element_that_it_writes_has_changed(string revisions, string? reverted)
    {
        string[] lists = revisions.Split("; ");
        foreach (string list in lists)
            await Writer.ImportAsync(JsonOf(list.Split(' ')));

        (await RunAsync("revert 2")).Expect(reverted is null ? ExitCodes.Conflict : ExitCodes.Success, reverted is null ? "list element" : "");

        Assert.Equal((reverted ?? lists[^1]).Split(' '), FlagsOf((await Writer.ReadAsync()).Snapshot.Values));
    }

    [Fact]
    public async Task A_revert_works_after_an_append_that_respells_a_Boolean()
    {
        await Writer.ImportAsync("""{"F": [{"On": false, "Percent": 1}]}""");
        await Writer.SetAsync("F:0:On", "true");
        await Writer.SetAsync("F:0:Percent", "50");
        await Writer.ImportAsync("""{"F": [{"On": true, "Percent": 50}, {"On": false}]}""");

        (await RunAsync("revert 3")).Expect(ExitCodes.Success);

        Assert.Equal(["1"], (await RunAsync("get F:0:Percent")).Lines);
    }

    /// <summary>A step that starts with a slash is another client's write, or without a value its deletion.</summary>
    [Theory]
    [InlineData("set L:0:Rules:0:On 2; set L:0:Name x", "'L:0' has changed")]
    [InlineData("set L:0:Rules:0:On 2; set l:0:New --null", "'L:0' has changed")]
    [InlineData("set L:0:Rules:0:On 2; /L/0/Name x", "gap")]
    [InlineData("set L:0:Rules:0:On 2; /L/0/Name", "gap")]
    [InlineData("set L:0:Rules:0:On 2; /Other 1; set L:0:Name x", "gap")]
    [InlineData("set L:1:Rules:0:On 2; rm L:0 --yes; set L:1:Name x", "'L:1' has changed")]
    [InlineData("set ById:1:Pools:0:On 2; set ById:1:Pools:0:Name x", "'ById:1:Pools:0' has changed")]
    [InlineData("set L:0:Rules:0:On 2; set L:1:Rules:0:On 3; set L:2:Name c", null)]
    [InlineData("set L:1:Name x; set L:10:Name y", null)]
    [InlineData("set L:0:Rules:0:On 2; /L/1/Name x; /L/2/Name c; set Other 1", null)]
    [InlineData("set ById:1:Plan 2; set ById:1:Name x; rm ById:1001 --yes", null)]
    [InlineData("set ById:1001:Plan 2; /ById/1001/Name x", null)]
    [InlineData("set ById:1:Pools:0:On 2; set ById:1:Name x; set ById:1:Pools:1:On 1", null)]
    public async Task The_outermost_list_decides_and_a_dictionary_with_numeric_keys_is_no_list(string steps, string? refusal)
    {
        await Writer.ImportAsync("""
            {"L": [{"Name": "a", "Rules": [{"On": 1}]}, {"Name": "b", "Rules": [{"On": 1}]}],
             "ById": {"1": {"Name": "a", "Plan": 1, "Pools": [{"On": 1}]}, "1001": {"Name": "b", "Plan": 1}}}
            """);
        string key = steps.Split(' ')[1];
        string original = (await RunAsync($"get {key}")).Output;
        foreach (string step in steps.Split("; "))
        {
            if (step[0] != '/')
                (await RunAsync(step)).Expect(ExitCodes.Success);
            else if (step.Split(' ') is [var path, var value])
                await _tool.Client.CreateOrSetAsync("/config" + path, value);
            else
                await _tool.Client.DeleteAsync("/config" + step);
        }

        (await RunAsync("revert 2")).Expect(refusal is null ? ExitCodes.Success : ExitCodes.Conflict, refusal ?? "");

        Assert.Equal(refusal is null, (await RunAsync($"get {key}")).Output == original);
    }

    [Fact]
    public async Task An_undo_and_an_earlier_plan_fail_after_a_shift_but_not_after_an_append()
    {
        await Writer.ImportAsync(JsonOf("a+", "b-", "c+"));
        ConfigurationCommit commit = await Writer.SetAsync("Flags:1:On", "+");
        ConfigurationPlan plan = await Writer.PlanRevertAsync(2);
        await Writer.ImportAsync(JsonOf("b+", "c+"));

        Assert.Equal(ErrorCode.BadVersion, (await Assert.ThrowsAsync<CoordinationException>(() => Writer.UndoAsync(commit))).Code);
        Assert.Equal(ErrorCode.BadVersion, (await Assert.ThrowsAsync<CoordinationException>(() => Writer.CommitAsync(plan))).Code);

        await Writer.ImportAsync(JsonOf("a-", "b+", "c+", "d+"));
        Assert.Equal(["a-", "b-", "c+", "d+"], FlagsOf((await Writer.UndoAsync(commit)).Plan.After.Values));
    }

    [Fact]
    public async Task After_random_edits_and_shifts_a_revert_is_refused_or_undoes_only_its_revision()
    {
        var random = new Random(TestSeed.Value);
        int reverted = 0;
        for (int round = 0; round < TestScale.Of(quick: 15, middle: 60, full: 600); round++)
        {
            var writer = new ConfigurationWriter(_tool.Client, $"/lists/{round}");
            List<string[]> lists = [["a+", "b-", "c+", "d+"]];
            await writer.ImportAsync(JsonOf(lists[0]));
            while (lists.Count < 6)
            {
                lists.Add(Edit(lists[^1], $"n{lists.Count}", random));
                await writer.ImportAsync(JsonOf(lists[^1]));
            }

            for (int revision = 2; revision <= lists.Count; revision++)
            {
                (string[] before, string[] after) = (lists[revision - 2], lists[revision - 1]);
                string[] expected = [.. lists[^1].Except(after.Except(before)).Concat(before.Except(after))];
                try
                {
                    string[] actual = FlagsOf((await writer.PlanRevertAsync(revision)).After.Values);
                    Assert.True(
                        expected.Order(StringComparer.Ordinal).SequenceEqual(actual.Order(StringComparer.Ordinal)),
                        $"Seed {TestSeed.Value}: reverting revision {revision} of {string.Join("; ", lists.Select(Join))} gives {Join(actual)}.");
                    reverted += revision < lists.Count ? 1 : 0;
                }
                catch (CoordinationException e) when (e.Code == ErrorCode.BadVersion && revision < lists.Count)
                {
                    // Only the newest revision can always be reverted.
                }
            }
        }

        Assert.NotEqual(0, reverted);

        static string Join(string[] flags) => string.Join(' ', flags);
    }

    private static string[] Edit(string[] flags, string newName, Random random)
    {
        int at = random.Next(flags.Length);
        return random.Next(5) switch
        {
            0 when flags.Length > 1 => [.. flags[..at], .. flags[(at + 1)..]],
            1 => [.. flags[..at], newName + "+", .. flags[at..]],
            2 => [.. flags, newName + "-"],
            _ => [.. flags[..at], flags[at][..^1] + (flags[at][^1] == '+' ? "-" : "+"), .. flags[(at + 1)..]],
        };
    }

    /// <summary>A flag is written as its name, followed by + or -.</summary>
    private static string JsonOf(params string[] flags) =>
        JsonSerializer.Serialize(new { Flags = flags.Select(static flag => new { Name = flag[..^1], On = flag[^1..] }) });

    private static string[] FlagsOf(IReadOnlyDictionary<string, string?> values) =>
    [
        .. new ConfigurationBuilder().AddInMemoryCollection(values).Build().GetSection("Flags").GetChildren()
            .Select(static flag => flag["Name"] + flag["On"]),
    ];

    private Task<CommandResult> RunAsync(string command) => _tool.RunAsync(["config", .. command.Split(' ')]);
}
