using Grpc.Core;
using Stock.Contracts;

namespace Stock;

internal sealed class InventoryService : Inventory.InventoryBase
{
    private static readonly Dictionary<string, int> Shelves = new(StringComparer.OrdinalIgnoreCase) { ["apples"] = 12, ["pears"] = 3 };

    public static int CountOf(string product) => Shelves.GetValueOrDefault(product);

    public override async Task<CountReply> Count(CountRequest request, ServerCallContext context)
    {
        // The delay stands in for a database, so that calls are in flight when an instance stops.
        await Task.Delay(TimeSpan.FromMilliseconds(20), context.CancellationToken);
        return new() { Available = CountOf(request.Product), ProcessId = Environment.ProcessId };
    }
}
