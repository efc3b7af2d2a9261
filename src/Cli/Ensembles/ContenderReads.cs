using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Ensembles;

/// <summary>Reads the data of holders and waiters, which the walk of <c>doctor</c> leaves out.</summary>
internal static class ContenderReads
{
    private const int MaxInFlight = 128;

    /// <summary>Returns the queues that these contenders form.</summary>
    public static async Task<IReadOnlyCollection<LockDescription>> DescribeAsync(
        ICoordinationClient client, IEnumerable<ZnodePath> contenders, CancellationToken cancellationToken)
    {
        List<Znode> znodes = [];
        foreach (ZnodePath[] batch in contenders.Chunk(MaxInFlight))
            znodes.AddRange((await Task.WhenAll(batch.Select(ReadAsync))).OfType<Znode>());
        return QueueRecognition.Describe(znodes);

        async Task<Znode?> ReadAsync(ZnodePath path)
        {
            try
            {
                return await client.TryGetAsync(path, cancellationToken);
            }
            catch (AccessDeniedException)
            {
                // The walk has reported the subtrees that this identity may not read.
                return null;
            }
        }
    }
}
