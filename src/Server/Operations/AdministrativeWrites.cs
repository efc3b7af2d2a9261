namespace Coordination.Server.Operations;

/// <summary>
/// Recognizes the writes that limit or remove an application, which that application must not be able to block by filling the tree. The
/// superuser's other writes stay limited, because an import or a program with its credentials can also exhaust the memory.
/// </summary>
internal static class AdministrativeWrites
{
    public static bool IsSuperuser(ICaller caller) => caller.Identities.HasScheme(AccessControl.SuperScheme);

    /// <summary>Whether a write ignores quotas and the tree's limit: the superuser writes a quota, a revocation or another record.</summary>
    public static bool IsExempt(string path, ICaller caller) =>
        (path.StartsWith("/zookeeper/", StringComparison.Ordinal) || ApplicationTable.IsInRegistry(path)) && IsSuperuser(caller);

    /// <summary>Whether a write may use the <see cref="GrowthReserve"/>, so that quotas can also be set where there is no superuser.</summary>
    public static bool IsQuota(string path, int length) =>
        length <= QuotaText.MaxLength && path.StartsWith("/zookeeper/quota/", StringComparison.Ordinal);
}
