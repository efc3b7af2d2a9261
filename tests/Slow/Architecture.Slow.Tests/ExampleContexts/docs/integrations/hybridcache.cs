global using Microsoft.Extensions.Caching.Hybrid;
global using static ExampleContext;

static class ExampleContext
{
    public static ValueTask<string> LoadProductAsync(int id, CancellationToken token) => default;
}
