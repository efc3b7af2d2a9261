global using static ExampleContext;
global using Coordination.DistributedLockAdapter;
global using Medallion.Threading;
global using IDistributedLockProvider = Medallion.Threading.IDistributedLockProvider;
global using IRecipeLockProvider = Coordination.Recipes.IDistributedLockProvider;

static class ExampleContext
{
    public static Task<IResult> PayAsync(string id, CancellationToken cancellationToken) => null!;
    public static Task AppendAsync(long fencingToken, CancellationToken cancellationToken) => null!;
    public static void WriteReport() { }
}
