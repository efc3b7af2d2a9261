using System.Text;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Changes the data of this client's contender. Every write checks the version, which protects a release request.</summary>
internal static class ContenderData
{
    /// <summary>Does nothing if the znode is gone.</summary>
    public static async Task RewriteAsync(ICoordinationClient client, Contender contender, Func<string, string> change)
    {
        // A name without a UUID can belong to another contender by now.
        while (await client.TryGetAsync(contender.Path) is { } znode && znode.Stat.Czxid == contender.ZnodeCzxid)
        {
            string data = Encoding.UTF8.GetString(znode.Data.Span);
            string changed = change(data);
            if (changed == data || await TrySetAsync(client, contender, changed, znode.Stat.Version))
                return;
        }
    }

    /// <summary>Writes only in the contender's session, because its path can be reused afterward.</summary>
    public static async Task<bool> TrySetAsync(ICoordinationClient client, Contender contender, string data, int version)
    {
        SessionInfo session = client.Session;
        return session.Id == contender.Owner
            ? await client.TrySetAsync(contender.Path, Encoding.UTF8.GetBytes(data), version, session.Lost) is not null
            : throw new OperationCanceledException();
    }

    /// <summary>Whether a write can succeed later. A full quota or an outage can end, unlike an ACL or a size limit.</summary>
    public static bool MayRetryAfter(Exception error) =>
        error is CoordinationException { Code: ErrorCode.QuotaExceeded } || RetryRules.IsTransient(error) || RetryRules.IsWriteRejection(error);
}
