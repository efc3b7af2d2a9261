using Coordination.Client;

namespace Coordination.Recipes.Tests;

/// <summary>The base class of test suites that run against every kind of server. It provides two clients of the same znode tree.</summary>
public abstract class RecipeContract(RecipeFixture fixture) : IAsyncLifetime
{
    private protected ICoordinationClient _one = null!;
    private protected ICoordinationClient _two = null!;

    protected RecipeFixture Fixture { get; } = fixture;

    public async ValueTask InitializeAsync()
    {
        _one = await Fixture.ConnectAsync();
        _two = await Fixture.ConnectAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await Fixture.DisposeAsync();
        GC.SuppressFinalize(this);
    }
}
