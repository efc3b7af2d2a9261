// A stub for the class in Microsoft.Extensions.TimeProvider.Testing.
sealed class FakeTimeProvider : TimeProvider;

// Stubs for the class in Microsoft.AspNetCore.Mvc.Testing and for the application under test.
sealed class WebApplicationFactory<TEntryPoint> : IAsyncDisposable
{
    public WebApplicationFactory<TEntryPoint> WithWebHostBuilder(Action<IWebHostBuilder> configure) => this;

    public ValueTask DisposeAsync() => default;
}

sealed class Program;

sealed class BatchWorker(Action onBatch) : ElectedBackgroundService
{
    protected override Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken) => Task.Run(onBatch, stoppingToken);
}
