global using static ExampleContext;
global using Microsoft.Extensions.Logging.Abstractions;
global using NSubstitute;
global using Xunit;

static class ExampleContext
{
    public static ShopDb db => null!;
    public static Task SendMailAsync(string partition, long token, CancellationToken cancellationToken) => Task.CompletedTask;
}

abstract class ShopDb
{
    public abstract Task PublishAsync(string tenant, long token, CancellationToken cancellationToken);
    public abstract Task<List<string>> ListTenantsAsync(CancellationToken cancellationToken);
}
