using System.Text;
using System.Text.Json;
using Coordination.Client;
using Coordination.Recipes;

namespace Coordination.Cli.Tests.Recipes;

public sealed class PartitionSearchTests
{
    private const string Member = "01234567-1111-8111-9111-111189abcdef";

    [Fact]
    public async Task A_name_finds_the_partition_and_its_owner_in_every_partitioner()
    {
        await using TestTool tool = await TestTool.StartAsync();
        await HoldAsync(tool, "/devices", "17", "web-1");
        await HoldAsync(tool, "/devices", "170", "web-1");
        await HoldAsync(tool, "/mail", "a-h", "web-1");
        await HoldAsync(tool, "/tenants", "17", "web-\e[2J");

        string[] lines = (await tool.SucceedAsync("partitions", "17")).Lines;

        Assert.Equal(4, lines.Length);
        Assert.Equal(["/devices: 2 known partitions, 2 running", "  17: running on web-1", "/tenants: 1 known partition, 1 running"], lines[..3]);
        Assert.StartsWith("  17: running on web-", lines[3], StringComparison.Ordinal);
        Assert.DoesNotContain('\e', lines[3]);
        JsonElement json = (await tool.SucceedAsync("partitions", "17", "--json")).Json;
        Assert.Equal("web-1", Assert.Single(json[0].GetProperty("partitions").EnumerateArray()).GetProperty("owner").GetString());
    }

    [Fact]
    public async Task A_relative_path_wins_over_a_name_and_an_unknown_name_does_not_read_like_an_outage()
    {
        await using TestTool tool = await TestTool.StartAsync();
        await HoldAsync(tool, "/devices", "mail", "web-1");
        await HoldAsync(tool, "/mail", "a-h", "web-1");

        Assert.StartsWith("/mail: ", (await tool.SucceedAsync("partitions", "mail")).Lines[0], StringComparison.Ordinal);
        Assert.StartsWith("Found no known partition named 18 in 2 partitioners.", (await tool.SucceedAsync("partitions", "18")).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Without_a_stored_assignment_the_reports_name_the_failing_partitions_and_their_instance()
    {
        await using TestTool tool = await TestTool.StartAsync();
        string[] names = [.. Enumerable.Range(0, 10).Select(static i => $"p{i}")];
        await ReportAsync(tool, "/fixed", names);

        string[] lines = (await tool.SucceedAsync("partitions")).Lines;

        Assert.Contains("  instance web-1: 10 partitions, 10 failing", lines, StringComparer.Ordinal);
        Assert.All(names, name => Assert.Contains(lines, line => line.StartsWith($"  {name}: failing on web-1 since ", StringComparison.Ordinal)));
        Assert.Equal(10, lines.Count(static line => line == "    System.TimeoutException"));
    }

    [Fact]
    public async Task A_report_about_a_whole_instance_names_the_instance_and_no_partition()
    {
        await using TestTool tool = await TestTool.StartAsync();
        await ReportAsync(tool, "/fixed", ["(all partitions)"]);

        JsonElement partitioner = (await tool.SucceedAsync("partitions", "--json")).Json[0];

        Assert.Empty(partitioner.GetProperty("partitions").EnumerateArray());
        Assert.Equal("web-1", partitioner.GetProperty("instances")[0].GetProperty("identity").GetString());
    }

    private static async Task HoldAsync(TestTool tool, string path, string partition, string identity)
    {
        await CreateAsync(tool, $"{path}/members/{PartitionMember.NewId("0123456789abcdef")}", "");
        await CreateAsync(tool, $"{path}/partitions/{partition}/_c_1-lock-0000000001", identity);
    }

    /// <summary>Creates what a fixed list stores between two runs of its failing work: a member and a report, but no lock.</summary>
    private static async Task ReportAsync(TestTool tool, string path, string[] names)
    {
        string failures = string.Join(',', names.Select(static name => $$"""{"name":"{{name}}","exception":"System.TimeoutException","since":"2030-01-01T00:00:00Z"}"""));
        await CreateAsync(tool, $"{path}/members/{Member}", "");
        await CreateAsync(tool, "/:config-status/failing-work/one", $$"""{"path":"{{path}}","instance":"web-1","count":{{names.Length}},"failures":[{{failures}}]}""");
    }

    private static async Task<Znode> CreateAsync(TestTool tool, string path, string text) =>
        await tool.Client.CreateAsync(path, Encoding.UTF8.GetBytes(text), new() { Kind = CreateKind.Ephemeral, CreateParents = true });
}
