global using static ExampleContext;

static class ExampleContext
{
    public static Task SendMailAsync(string partition, long token, CancellationToken cancellationToken) => Task.CompletedTask;
}
