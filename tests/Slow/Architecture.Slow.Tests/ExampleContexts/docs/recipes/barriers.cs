global using static ExampleContext;

static class ExampleContext
{
    public static Task MigrateAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    public static Task RunAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
