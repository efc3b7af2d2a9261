global using static ExampleContext;

static class ExampleContext
{
    public static Task LeadAsync(LeaderTerm term, CancellationToken cancellationToken) => Task.CompletedTask;
}
