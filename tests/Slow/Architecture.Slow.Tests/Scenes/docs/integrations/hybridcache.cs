global using Microsoft.Extensions.Caching.Hybrid;
global using static Scene;

static class Scene
{
    public static ValueTask<string> LoadProductAsync(int id, CancellationToken token) => default;
}
