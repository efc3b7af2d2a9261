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
        CancellationToken cancellationToken = default)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(Hang.Limit);
        await foreach (ChildrenView view in client.WatchChildrenAsync(path, limit.Token))
        {
            if (condition(view.Current?.Names))
                return;
        }
    }
}
