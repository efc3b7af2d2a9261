using Coordination.Client;
using static Coordination.Recipes.Tests.PartitionInstances;

namespace Coordination.Recipes.Tests;

/// <summary>A partitioner with a fixed list stores its assignment as any other does.</summary>
public abstract class FixedListContract(RecipeFixture fixture) : RecipeContract(fixture)
{
    [Fact]
    public async Task A_single_instance_stores_the_assignment()
    {
        await using PartitionInstances group = new();
        group.StartFixed(_one, Names(6));

        await group.UntilCountsAsync(6);

        Znode? stored = await _one.TryGetAsync(Assignment);
        Assert.NotNull(stored);
        Assert.Equal(Names(6), Assert.Single(PartitionAssignment.Read(stored.Data)!.Shares).Partitions.Order(StringComparer.Ordinal));
    }

    /// <summary>Release 0.11.0 shows the owners only if the name of a member's child ends in 0.</summary>
    [Fact]
    public async Task Members_name_version_zero_so_that_the_previous_release_shows_the_owners()
    {
        await using PartitionInstances group = new();
        group.StartFixed(_one, Names(6));
        await group.UntilCountsAsync(6);
        group.StartFixed(_two, Names(6));

        await group.UntilCountsAsync(3, 3);

        await RecipeFixture.UntilChildrenAsync(_one, Assignment, 2);
        Assert.All(await RecipeFixture.ChildrenAsync(_one, Assignment), static name => Assert.EndsWith(".0", name, StringComparison.Ordinal));
        Assert.Equal(3, group.Interrupted.Count);
    }
}

public sealed class FixedListOnEmbeddedServerTests() : FixedListContract(new EmbeddedFixture());
