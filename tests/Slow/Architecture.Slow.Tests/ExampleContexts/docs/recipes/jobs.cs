sealed class ReportWriter
{
    public Task WriteAsync(DateTimeOffset day, long fencingToken, CancellationToken cancellationToken) => Task.CompletedTask;
}

sealed class FakeTimeProvider : TimeProvider
{
    public void Advance(TimeSpan delta) { }
}
