global using static ExampleContext;
global using Polly;

static class ExampleContext
{
    public static int from => 1;
    public static int to => 2;
    public static Task PayAsync(int order, CancellationToken cancellationToken) => Task.CompletedTask;
    public static Task<int> SendInvoicesAsync(CancellationToken cancellationToken) => Task.FromResult(0);
    public static Task<bool> IsCatalogImportedAsync(CancellationToken cancellationToken) => Task.FromResult(false);
    public static Task ImportCatalogAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    public static Task RenderAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    public static Task PublishAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    public static Task TransferAsync(long first, long second, CancellationToken cancellationToken) => Task.CompletedTask;
}
