global using static ExampleContext;

static class ExampleContext
{
    public static Task SendAsync(ReadOnlyMemory<byte> mail, CancellationToken cancellationToken) => Task.CompletedTask;
    public static Task RebuildIndexAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
