using Coordination.Client;

namespace Coordination.Recipes.Tests;

/// <summary>The base class of the contract suites. It provides two clients of the same tree.</summary>
public abstract class RecipeContract(RecipeFixture fixture) : IAsyncLifetime
{
    private protected ICoordinationClient _one = null!;
    private protected ICoordinationClient _two = null!;

    /// <summary>The fixture that provides the server and its clients.</summary>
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
