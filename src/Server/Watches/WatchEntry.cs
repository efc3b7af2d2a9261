using Coordination.Server.Slabs;

namespace Coordination.Server.Watches;

/// <summary>
/// A watch of one connection on one path. It takes only 28 bytes, because a million watches are common. It is in two linked lists: the
/// watches on its path, in registration order, and the watches of its connection.
/// </summary>
internal struct WatchEntry : IHashedEntry
{
    private const int ModeBits = 3;

    private int _watcherAndModes;

    /// <summary>The slot of the <see cref="WatchedPath"/>.</summary>
    public int Path;

    public int PreviousOfPath;
    public int NextOfPath;
    public int PreviousOfWatcher;
    public int NextOfWatcher;

    /// <summary>The watcher's number from <see cref="WatcherNumbers"/>.</summary>
    public int Watcher
    {
        readonly get => _watcherAndModes >> ModeBits;
        set => _watcherAndModes = (value << ModeBits) | (int)Modes;
    }

    public WatchModes Modes
    {
        readonly get => (WatchModes)(_watcherAndModes & ((1 << ModeBits) - 1));
        set => _watcherAndModes = (Watcher << ModeBits) | (int)value;
    }

    /// <inheritdoc/>
    public int NextInBucket { readonly get; set; }

    /// <inheritdoc/>
    public int NextFree
    {
        readonly get => NextInBucket;
        set => NextInBucket = value;
    }

    /// <inheritdoc/>
    public readonly uint Hash => SlabHash.Of(Path, Watcher);
}

/// <summary>A watched path. The znode need not exist.</summary>
internal struct WatchedPath : IHashedEntry
{
    public byte[] Text;

    /// <summary>The slot of the oldest watch on the path.</summary>
    public int First;

    /// <summary>The slot of the newest watch on the path.</summary>
    public int Last;

    /// <inheritdoc/>
    public uint Hash { readonly get; set; }

    /// <inheritdoc/>
    public int NextInBucket { readonly get; set; }

    /// <inheritdoc/>
    public int NextFree
    {
        readonly get => NextInBucket;
        set => NextInBucket = value;
    }
}
