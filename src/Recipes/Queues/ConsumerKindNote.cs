using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Tells inspection which kind of queue a consumer expects, once it has seen an item of another kind. The note is the ephemeral znode
/// <c>&lt;queue&gt;-attempts/kind-&lt;kind&gt;-&lt;ID&gt;</c>. Nothing waits for it, and a refusal is ignored.
/// </summary>
internal sealed class ConsumerKindNote(ICoordinationClient client, QueueLayout layout) : IDisposable
{
    private static readonly CreateOptions Ephemeral = new() { Kind = CreateKind.Ephemeral, CreateParents = true };

    private volatile Note? _latest;

    /// <summary>Returns the kind that a child of the records' directory names, or null if it is no note.</summary>
    public static QueueKind? KindIn(string child) => child.Split('-') is ["kind", var name, _] && Enum.TryParse(name, out QueueKind kind) ? kind : null;

    /// <summary>Receives names of the queue's children. Calls must not overlap.</summary>
    public void See(IReadOnlyList<string> names)
    {
        long session = client.Session.Id;
        if (_latest?.Session == session || !names.Any(name => QueueItemName.IsOfOtherKind(layout.Kind, name)))
            return;

        Dispose();
        ZnodePath path = layout.Records / $"kind-{layout.Kind}-{Guid.NewGuid():N}";
        _latest = new(path, session, Task.Run(() => client.CreateAsync(path, default, Ephemeral).AsTask()));
    }

    public void Dispose()
    {
        if (_latest is { } note)
            _ = RemoveAsync(note);
    }

    private async Task RemoveAsync(Note note)
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        await note.Created.ConfigureAwait(RetryRules.NoThrow);
        Task deletion = Task.Run(() => client.DeleteAsync(note.Path).AsTask());
        await deletion.ConfigureAwait(RetryRules.NoThrow);
    }

    private sealed record Note(ZnodePath Path, long Session, Task Created);
}
