using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Creates clients that share one znode tree, and can expire their sessions. Each kind of server has a subclass.</summary>
public abstract class RecipeFixture : IAsyncDisposable
{
    /// <summary>Creates a connected client with its own session. The fixture disposes the client.</summary>
    public abstract Task<ICoordinationClient> ConnectAsync();

    /// <summary>Expires a client's session on the server. The task can complete before the client notices.</summary>
    public abstract Task EndSessionAsync(ICoordinationClient client);

    public abstract ValueTask DisposeAsync();

    /// <summary>Polls until a condition holds. <paramref name="what"/> describes the condition in the failure message.</summary>
    public static Task UntilAsync(Func<Task<bool>> condition, string what) =>
        Eventually.HoldsAsync(condition, () => $"expected that {what}.");

    /// <inheritdoc cref="UntilAsync(Func{Task{bool}}, string)"/>
    public static Task UntilAsync(Func<bool> condition, string what) => UntilAsync(() => Task.FromResult(condition()), what);

    public static async Task UntilCancelledAsync(CancellationToken token)
    {
        var cancelled = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using CancellationTokenRegistration registration = token.Register(cancelled.SetResult);
        await cancelled.Task.WaitAsync(Hang.Limit, CancellationToken.None);
    }

    /// <summary>Returns the names of a znode's children, or an empty list if the znode does not exist.</summary>
    public static async Task<IReadOnlyList<string>> ChildrenAsync(ICoordinationClient client, string path)
    {
        ArgumentNullException.ThrowIfNull(client);
        try
        {
            return (await client.GetChildrenAsync(path)).Names;
        }
        catch (ZnodeNotFoundException)
        {
            return [];
        }
    }

    public static Task UntilChildrenAsync(ICoordinationClient client, string path, int count) =>
        UntilAsync(async () => (await ChildrenAsync(client, path)).Count == count, $"{path} has {count} children");
}

/// <summary>A fixture with an in-memory tree instead of a server.</summary>
internal sealed class FakeFixture : RecipeFixture
{
    private readonly List<FakeClient> _clients = [];

    public FakeTree Tree { get; } = new();

    public FakeClient NewClient()
    {
        var client = new FakeClient(Tree);
        _clients.Add(client);
        return client;
    }

    public override Task<ICoordinationClient> ConnectAsync() => Task.FromResult<ICoordinationClient>(NewClient());

    public override Task EndSessionAsync(ICoordinationClient client)
    {
        ((FakeClient)client).ExpireSession();
        return Task.CompletedTask;
    }

    public override ValueTask DisposeAsync()
    {
        foreach (FakeClient client in _clients)
            client.Dispose();
        return ValueTask.CompletedTask;
    }
}
