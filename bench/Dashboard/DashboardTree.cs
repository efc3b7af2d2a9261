using System.Text;
using Coordination.Client;

namespace Coordination.Bench.Dashboard;

internal enum TreeShape
{
    /// <summary>Configuration keys under one parent.</summary>
    Flat,

    /// <summary>Configuration keys with ten children per parent.</summary>
    Nested,

    /// <summary>Locks with one holder and three waiters each.</summary>
    Locks,

    /// <summary>Services with nine instances each.</summary>
    Services,
}

/// <summary>A large tree, and the sessions that keep its ephemeral znodes alive.</summary>
internal sealed class DashboardTree(List<CoordinationClient> clients, string root) : IAsyncDisposable
{
    private static readonly CreateOptions Contender = new() { Kind = CreateKind.EphemeralSequential };

    public string Root => root;

    public static async Task<DashboardTree> CreateAsync(string server, TreeShape shape, int znodes)
    {
        List<CoordinationClient> clients = [];
        string root = shape switch { TreeShape.Locks => "/locks", TreeShape.Services => "/services", _ => "/config" };
        foreach (int[] batch in Enumerable.Range(0, znodes).Chunk(1000))
        {
            // A server limits the total length of one session's ephemeral paths.
            if (clients.Count == 0 || (shape == TreeShape.Locks && batch[0] % 10_000 == 0))
                clients.Add(CoordinationClient.Create(server, static options => options.SessionTimeout = TimeSpan.FromSeconds(40)));

            IZnodeTransaction transaction = clients[^1].BeginTransaction();
            if (batch[0] == 0)
                transaction.Create(root);
            foreach (int i in batch)
            {
                (string path, string value, CreateOptions? options) = Describe(shape, i);
                transaction.Create($"{root}/{path}", Encoding.UTF8.GetBytes(value), options);
            }

            if (await transaction.TryCommitAsync() is { Committed: false } outcome)
                throw new InvalidOperationException($"Cannot fill the tree: {outcome.Error}.");
        }

        return new(clients, root);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (CoordinationClient client in clients)
            await client.DisposeAsync();
    }

    private static (string Path, string Value, CreateOptions? Options) Describe(TreeShape shape, int i) => shape switch
    {
        TreeShape.Flat => ($"setting-{i}", new string('v', 100), null),
        TreeShape.Nested => (string.Join('/', $"{i + 1}".ToCharArray()), new string('v', 100), null),
        TreeShape.Locks when i % 5 == 0 => ($"order-{i / 5}", "", null),
        TreeShape.Locks => ($"order-{i / 5}/_c_{Guid.NewGuid():D}-lock-", $"orders-{i % 97}:4711", Contender),
        _ when i % 10 == 0 => ($"service-{i / 10}", "", null),
        _ => ($"service-{i / 10}/{Guid.NewGuid():D}", $$"""{"name":"service-{{i / 10}}","address":"10.0.0.1","port":80,"registrationTimeUTC":1}""", null),
    };
}
