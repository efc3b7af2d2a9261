global using static ExampleContext;
global using System.Net;
global using Polly;
global using Xunit;

static class ExampleContext
{
    public static int from => 1;
    public static int to => 2;
    public static Task<int> SendInvoicesAsync(CancellationToken cancellationToken) => Task.FromResult(0);
    public static Task<bool> IsCatalogImportedAsync(CancellationToken cancellationToken) => Task.FromResult(false);
    public static Task ImportCatalogAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    public static Task RenderAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    public static Task TransferAsync(long first, long second, CancellationToken cancellationToken) => Task.CompletedTask;
}

// Stubs for the class in Microsoft.AspNetCore.Mvc.Testing and for the application under test.
sealed class WebApplicationFactory<TEntryPoint> : IAsyncDisposable
{
    public IServiceProvider Services => null!;

    public WebApplicationFactory<TEntryPoint> WithWebHostBuilder(Action<IWebHostBuilder> configure) => this;

    public HttpClient CreateClient() => null!;

    public ValueTask DisposeAsync() => default;
}

sealed class Program;
