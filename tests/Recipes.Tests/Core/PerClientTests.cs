using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

public sealed class PerClientTests
{
    [Fact]
    public async Task A_client_and_all_its_contexts_share_one_object_of_each_type()
    {
        await using var fixture = new FakeFixture();
        ICoordinationClient client = fixture.NewClient();

        First first = PerClient<First>.Of(client);
        Second second = PerClient<Second>.Of(RecipeContext.Of(client));

        Assert.Same(first, PerClient<First>.Of(RecipeContext.Of(client)));
        Assert.Same(second, PerClient<Second>.Of(client));
        Assert.NotSame(first, PerClient<First>.Of(fixture.NewClient()));
    }

    [Fact]
    public async Task A_context_that_is_copied_for_another_client_has_that_clients_objects()
    {
        await using var fixture = new FakeFixture();
        ICoordinationClient one = fixture.NewClient();
        ICoordinationClient other = fixture.NewClient();
        var context = RecipeContext.Of(one);

        RecipeContext copy = context with { Client = other };

        Assert.Same(PerClient<First>.Of(other), PerClient<First>.Of(copy));
        Assert.Same(PerClient<First>.Of(one), PerClient<First>.Of(context));
    }

    private sealed class First;

    private sealed class Second;
}
