using System.Text;
using Coordination.Protocol;
using Coordination.Server.Tree;

namespace Coordination.Server.Operations;

/// <summary>
/// Appends a deleted znode's remaining siblings to its watch event, which saves the next lock holder a getChildren request. See
/// <see cref="SiblingEvents"/>.
/// </summary>
internal static class SiblingListing
{
    /// <summary>
    /// Above this number of siblings, none are listed. Otherwise a lock's traffic would grow with the square of its queue length.
    /// </summary>
    public const int MaxChildren = 64;

    private const int MaxNameBytes = 8192;

    /// <summary>The longest queue that the response to a <see cref="QueueEntry"/> lists. A client reads a longer one itself.</summary>
    public const int MaxQueue = 1024;

    private static readonly byte[] OptInPath = Encoding.UTF8.GetBytes(SiblingEvents.OptInPath);

    public static bool IsOptIn(ReadOnlySpan<byte> path) => path.SequenceEqual(OptInPath);

    /// <summary>Lists a deleted znode's siblings if the caller may read their parent and owns one of them, as a lock waiter does.</summary>
    public static void TryWrite(string deleted, CommittedState state, ICaller caller, ref JuteWriter writer)
    {
        if (state.Tree.Find(deleted.AsSpan(0, deleted.LastIndexOf('/'))) is not { ChildCount: <= MaxChildren } parent
            || !AccessControl.Allows(state.GoverningAcl(parent), Permissions.Read, caller.Identities))
        {
            return;
        }

        bool ownsChild = false;
        int nameBytes = 0;
        for (Znode? child = parent.FirstChild; child is not null; child = child.Value.NextSibling)
        {
            ownsChild |= child.Value.Stat.EphemeralOwner == caller.SessionId;
            nameBytes += child.Value.Name.Length;
        }

        if (!ownsChild || nameBytes > MaxNameBytes)
            return;

        GetChildrenOperation.WriteNames(parent, long.MaxValue, ref writer);
        parent.ToWireStat().Write(ref writer);
    }

    /// <summary>Lists a queue for the response to a <see cref="QueueEntry"/>, if the caller may read it and the names fit.</summary>
    /// <returns>The size of the listing, or 0 if only the flag for a missing listing was written.</returns>
    public static int WriteQueue(ReadOnlySpan<char> path, CommittedState state, ICaller caller, long space, ref JuteWriter writer)
    {
        if (state.Tree.Find(path) is { ChildCount: <= MaxQueue } parent && AccessControl.Allows(state.GoverningAcl(parent), Permissions.Read, caller.Identities))
        {
            long size = sizeof(int) + ZnodeStat.Size;
            for (Znode? child = parent.FirstChild; child is not null; child = child.Value.NextSibling)
                size += sizeof(int) + child.Value.Name.Length;
            if (size <= space)
            {
                writer.WriteBoolean(true);
                GetChildrenOperation.WriteNames(parent, size, ref writer);
                parent.ToWireStat().Write(ref writer);
                return (int)size;
            }
        }

        writer.WriteBoolean(false);
        return 0;
    }
}
