using System.Runtime.CompilerServices;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Testing;

public static class ChildWaiting
{
    /// <summary>Waits until a znode's child names satisfy a condition. The condition receives null if the znode does not exist.</summary>
    public static async Task WaitForChildrenAsync(
        this CoordinationClient client,
        ZnodePath path,
        Func<IReadOnlyList<string>?, bool> condition,
        CancellationToken cancellationToken = default,
        [CallerArgumentExpression(nameof(condition))] string expression = "")
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(Hang.Limit);
        IReadOnlyList<string>? names = null;
        try
        {
            await foreach (ChildrenView view in client.WatchChildrenAsync(path, limit.Token))
            {
                names = view.Current?.Names;
                if (condition(names))
                    return;
            }
        }
        catch (OperationCanceledException e) when (limit.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            string seen = names is null ? "was not found" : $"has the children [{string.Join(", ", names)}]";
            throw new TimeoutException($"Timed out after {Hang.Limit}: {path} {seen}.\nCondition: {expression}", e);
        }
    }
}
