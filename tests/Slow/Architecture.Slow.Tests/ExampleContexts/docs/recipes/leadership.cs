global using static ExampleContext;

static class ExampleContext
{
    public static Task SendInvoicesAsync(long token, CancellationToken cancellationToken) => Task.CompletedTask;
    public static Task ProcessBatchAsync(LeaderTerm term, CancellationToken cancellationToken) => Task.CompletedTask;
    public static Task LeadAsync(LeaderTerm term, CancellationToken cancellationToken) => Task.CompletedTask;
}
