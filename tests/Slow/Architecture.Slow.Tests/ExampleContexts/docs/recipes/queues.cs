global using static ExampleContext;

static class ExampleContext
{
    public static Task RebuildIndexAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}

sealed record OutboxRow(long Id, byte[] Mail);

sealed class Outbox
{
    public Task<OutboxRow[]> ReadAsync(CancellationToken cancellationToken) => Task.FromResult<OutboxRow[]>([]);
    public Task DeleteAsync(long id, CancellationToken cancellationToken) => Task.CompletedTask;
}
