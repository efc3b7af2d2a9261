global using static ExampleContext;
global using Coordination.DistributedLockAdapter;
global using Medallion.Threading;
global using IDistributedLockProvider = Medallion.Threading.IDistributedLockProvider;

static class ExampleContext
{
    public static Task<IResult> PayAsync(string id, CancellationToken cancellationToken) => null!;
}
