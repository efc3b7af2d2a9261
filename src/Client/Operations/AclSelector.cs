using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>Chooses the ACL for a create that specifies none: the result of the application's callback, or else the default ACL.</summary>
internal sealed class AclSelector(DefaultAccess general, Func<ZnodePath, IReadOnlyList<Acl>?>? choose)
{
    private static readonly IReadOnlyList<Acl> CreatorAndReaders = [.. Acl.Creator, .. Acl.ReadOnly];

    private readonly IReadOnlyList<Acl> _general = general switch
    {
        DefaultAccess.Creator => Acl.Creator,
        DefaultAccess.CreatorAndReaders => CreatorAndReaders,
        _ => Acl.Open,
    };

    /// <summary>
    /// Returns the ACL for a create. An application's list is copied, so that it cannot run user code or change while being sent.
    /// </summary>
    /// <param name="wanted">The ACL that the create specifies, or null.</param>
    public IReadOnlyList<Acl> For(ZnodePath path, IReadOnlyList<Acl>? wanted) =>
        (wanted ?? choose?.Invoke(path)) is { } own ? [.. own] : _general;

    /// <summary>Returns the ACL for a create if each of its parents would get the same one, and otherwise null.</summary>
    public IReadOnlyList<Acl>? SharedWithParents(ZnodePath path, IReadOnlyList<Acl>? wanted)
    {
        IReadOnlyList<Acl> acl = For(path, wanted);
        while ((choose is not null || wanted is not null) && !(path = path.Parent).IsRoot)
        {
            if (!For(path, wanted: null).SequenceEqual(acl))
                return null;
        }

        return acl;
    }

    /// <summary>Returns a selector with which other applications can read this one's services under a path, and add their own.</summary>
    public AclSelector Sharing(ZnodePath shared) => new(DefaultAccess.Everyone, path =>
    {
        if (shared.IsAtOrBelow(path))
            return Acl.Open;

        IReadOnlyList<Acl> own = For(path, wanted: null);
        bool isReadable = own.Any(static entry => entry.Scheme == "world" && entry.Permissions.HasFlag(Permissions.Read));
        return isReadable || !path.IsAtOrBelow(shared) ? own : [.. own, .. Acl.ReadOnly];
    });
}
