using Coordination.Client;

namespace Coordination.Recipes.Tests;

[Trait("Category", "Gate")]
public sealed class DowngradeCycleOnApacheTests(ApacheFixture apache) : DowngradeCycleContract
{
    protected override Task<(IAsyncDisposable? Server, string ConnectionString)> StartAsync() =>
        Task.FromResult<(IAsyncDisposable?, string)>((null, apache.ConnectionString + apache.NextChroot()));

    protected override CoordinationClient CreateClient(string connectionString) => CoordinationClient.Create(connectionString);
}
