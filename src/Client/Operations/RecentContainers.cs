using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// The parents that this client created as containers and leaves to the server's scan. The client does not learn of their deletion, so it
/// forgets the oldest ones to limit its memory. Not thread-safe.
/// </summary>
internal sealed class RecentContainers
{
    // Enough for about 20,000 paths of 50 characters.
    private const int MaxBytes = 4 << 20;

    private readonly Dictionary<ZnodePath, long> _czxids = [];
    private readonly Queue<OwnedParent> _order = new();
    private long _bytes;

    public void Add(OwnedParent parent)
    {
        _czxids[parent.Path] = parent.Czxid;
        _order.Enqueue(parent);
        _bytes += SizeOf(parent);
        while (_bytes > MaxBytes)
        {
            OwnedParent oldest = _order.Dequeue();
            _bytes -= SizeOf(oldest);
            Remove(oldest);
        }
    }

    public OwnedParent? Find(ZnodePath path) => _czxids.TryGetValue(path, out long czxid) ? new(path, czxid) : null;

    public void Remove(OwnedParent parent)
    {
        if (Find(parent.Path) == parent)
            _czxids.Remove(parent.Path);
    }

    private static long SizeOf(OwnedParent parent) => 100 + (2L * parent.Path.Value.Length);
}
