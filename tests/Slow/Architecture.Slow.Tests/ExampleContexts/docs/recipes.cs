sealed class InvoiceSender : ElectedBackgroundService
{
    protected override Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken) => Task.CompletedTask;
}
