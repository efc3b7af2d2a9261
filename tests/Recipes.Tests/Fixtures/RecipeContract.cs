using Coordination.Client;

namespace Coordination.Recipes.Tests;

/// <summary>The base class of the contract suites. It provides two clients of the same tree.</summary>
public abstract class RecipeContract(RecipeWorld world) : IAsyncLifetime
{
    private protected ICoordinationClient _one = null!;
    private protected ICoordinationClient _two = null!;

    /// <summary>The fixture that provides the server and its clients.</summary>
    protected RecipeWorld World { get; } = world;

    public async ValueTask InitializeAsync()
    {
        _one = await World.ConnectAsync();
        _two = await World.ConnectAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await World.DisposeAsync();
        GC.SuppressFinalize(this);
    }
}
