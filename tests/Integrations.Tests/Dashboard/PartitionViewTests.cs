using System.Text.Json.Nodes;
using Coordination.Client;

namespace Coordination.Dashboard.Tests;

public sealed class PartitionViewTests
{
    [Fact]
    public async Task The_filter_finds_a_partition_and_its_owner_with_the_exact_name_first()
    {
        await using Site site = await Site.StartAsync();
        foreach (string path in (string[])["/devices", "/mail"])
            await site.CreateAsync($"{path}/members/01234567-1111-8111-9111-111189abcdef", kind: CreateKind.Ephemeral);
        await site.QueueAsync("/devices/partitions/117", "web-1");
        await site.QueueAsync("/devices/partitions/17", "web-2");
        await site.QueueAsync("/devices/partitions/18", "web-1");
        await site.QueueAsync("/mail/partitions/a-h", "web-1");

        JsonNode byName = (await site.ViewAsync("partitions?filter=17"))["list"]!;
        JsonNode byPath = (await site.ViewAsync("partitions?filter=mail"))["list"]!;

        Assert.Equal(["/devices"], Site.Column(byName, "path"));
        Assert.Equal(["17"], Site.Column(byName, "filter"));
        Assert.Equal(["17", "117"], Site.Column(byName["items"]![0]!["partitions"], "name"));
        Assert.Equal(["web-2", "web-1"], Site.Column(byName["items"]![0]!["partitions"], "owner"));
        Assert.Equal(["/mail"], Site.Column(byPath, "path"));
        Assert.Empty(Site.Column(byPath["items"]![0]!["partitions"], "name"));
    }
}
