using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>Chooses the ACL for a create that specifies none: the callback's result for the path, or else the default.</summary>
/// <param name="general">The default ACL.</param>
/// <param name="choose">The callback that chooses an ACL by path, or null.</param>
internal sealed class AclSelector(DefaultAccess general, Func<ZnodePath, IReadOnlyList<Acl>?>? choose)
{
    private static readonly IReadOnlyList<Acl> CreatorAndReaders = [.. Acl.Creator, .. Acl.ReadOnly];

    private readonly IReadOnlyList<Acl> _general = general switch
    {
        DefaultAccess.Creator => Acl.Creator,
        DefaultAccess.CreatorAndReaders => CreatorAndReaders,
        _ => Acl.Open,
    };

    /// <summary>Returns the ACL for a create.</summary>
    /// <param name="path">The application's path.</param>
    /// <param name="wanted">The ACL that the create specifies, or null.</param>
    /// <returns>The default, or a copy of the application's list, which could otherwise run user code or change during the write.</returns>
    public IReadOnlyList<Acl> For(ZnodePath path, IReadOnlyList<Acl>? wanted) =>
        (wanted ?? choose?.Invoke(path)) is { } own ? [.. own] : _general;
}
