using Coordination.Protocol;

namespace Coordination.Client;

internal enum WatchKind
{
    /// <summary>Creation, deletion and data of one znode.</summary>
    Data,

    /// <summary>The names of one znode's children.</summary>
    Children,

    /// <summary>Creation, deletion and data of a znode and all its descendants.</summary>
    Recursive,
}

/// <summary>Receives watch events on the session's I/O thread. Implementations must only record the event and return.</summary>
internal interface IWatchListener
{
    /// <summary>Reports an event at a server path. The listener must read the znode to learn its new state.</summary>
    void OnEvent(WatchEventType type, string path);

    /// <summary>
    /// Delivers the sibling list that came with a delete event, just before the event itself. See <see cref="SiblingEvents"/>.
    /// </summary>
    /// <param name="siblings">The parent's children and stat directly after the delete.</param>
    void OnSiblings(in GetChildren2Response siblings)
    {
    }

    /// <summary>The connection is lost: events may be missed from now on.</summary>
    void OnSuspended();

    /// <summary>The client has reconnected and restored its watches. The listener must read again.</summary>
    void OnReconnected();

    /// <summary>The watch was removed without an event. The listener must read again to set a new one.</summary>
    void OnDisarmed();
}
