using System.Runtime.CompilerServices;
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
    public static Task UntilAsync(
        Func<Task<bool>> condition, string what, [CallerArgumentExpression(nameof(condition))] string expression = "") =>
        Eventually.HoldsAsync(condition, () => $"expected that {what}.", expression);

    /// <inheritdoc cref="UntilAsync(Func{Task{bool}}, string, string)"/>
    public static Task UntilAsync(Func<bool> condition, string what, [CallerArgumentExpression(nameof(condition))] string expression = "") =>
        UntilAsync(() => Task.FromResult(condition()), what, expression);

    public static async Task UntilCancelledAsync(CancellationToken token, [CallerArgumentExpression(nameof(token))] string expression = "")
    {
        var cancelled = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using CancellationTokenRegistration registration = token.Register(cancelled.SetResult);
        try
        {
            await cancelled.Task.WaitAsync(Hang.Limit, CancellationToken.None);
        }
        catch (TimeoutException e)
        {
            throw new TimeoutException($"Timed out after {Hang.Limit}: expected that {expression} is canceled.", e);
        }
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

    public static Task UntilChildrenAsync(ICoordinationClient client, string path, int count)
    {
        int found = 0;
        return Eventually.HoldsAsync(HasCountAsync, () => $"expected that {path} has {count} children, but it has {found}.");

        async Task<bool> HasCountAsync()
        {
            found = (await ChildrenAsync(client, path)).Count;
            return found == count;
        }
    }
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
