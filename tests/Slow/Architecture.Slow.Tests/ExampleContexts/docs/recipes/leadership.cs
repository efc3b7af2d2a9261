global using static ExampleContext;

static class ExampleContext
{
    public static Task SendInvoiceAsync(ReadOnlyMemory<byte> data, long token, CancellationToken cancellationToken) => Task.CompletedTask;
    public static Task ProcessBatchAsync(LeaderTerm term, CancellationToken cancellationToken) => Task.CompletedTask;
    public static Task LeadAsync(LeaderTerm term, CancellationToken cancellationToken) => Task.CompletedTask;
}
