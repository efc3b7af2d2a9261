using System.Text;
using Coordination.Protocol;
using Coordination.Server.Tree;

namespace Coordination.Server.Operations;

/// <summary>
/// Appends a deleted znode's remaining siblings to its watch event, which saves the next lock holder a getChildren request. See
/// <see cref="SiblingEvents"/>. The response to a <see cref="QueueEntry"/> has the same listing, with higher limits.
/// </summary>
internal static class SiblingListing
{
    /// <summary>
    /// Above this number of siblings, none are listed. Otherwise a lock's traffic would grow with the square of its queue length.
    /// </summary>
    public const int MaxChildren = 64;

    private const int MaxNameBytes = 8192;

    private static readonly byte[] OptInPath = Encoding.UTF8.GetBytes(SiblingEvents.OptInPath);

    public static bool IsOptIn(ReadOnlySpan<byte> path) => path.SequenceEqual(OptInPath);

    /// <summary>Lists a znode's siblings if the caller may read their parent and owns one of them, as a lock waiter does.</summary>
    /// <returns>The size of the listing, or 0 if it is omitted.</returns>
    public static long TryWrite(string path, CommittedState state, ICaller caller, ref JuteWriter writer, int most = MaxChildren, long space = MaxNameBytes)
    {
        if (state.Tree.Find(path.AsSpan(0, path.LastIndexOf('/'))) is not { } parent || parent.ChildCount > most
            || !AccessControl.Allows(state.GoverningAcl(parent), Permissions.Read, caller.Identities))
        {
            return 0;
        }

        bool ownsChild = false;
        int nameBytes = 0;
        for (Znode? child = parent.FirstChild; child is not null; child = child.Value.NextSibling)
        {
            ownsChild |= child.Value.Stat.EphemeralOwner == caller.SessionId;
            nameBytes += child.Value.Name.Length;
        }

        if (!ownsChild || nameBytes > space)
            return 0;

        long size = GetChildrenOperation.WriteNames(parent, long.MaxValue, ref writer);
        parent.ToWireStat().Write(ref writer);
        return size + ZnodeStat.Size;
    }
}
