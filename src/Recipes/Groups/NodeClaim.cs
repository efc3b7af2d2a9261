using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Determines whether a znode belongs to a handle, that is, to one <c>PersistentNode</c> object. An ephemeral znode is identified by its
/// session, because only one handle per session maintains a path (see <see cref="KeptPaths"/>). A persistent znode is identified by its
/// czxid. A TTL znode belongs to all handles that maintain it.
/// </summary>
internal sealed class NodeClaim(RecipeContext context, bool ephemeral, bool shared)
{
    private readonly HashSet<long> _ownSessions = [];
    private long _created;
    private byte[]? _unconfirmed;
    private long _taken;
    private long _takenSince;

    /// <summary>Records the session of an upcoming create, so that its ephemeral znode is recognized even if the reply is lost.</summary>
    public void Expect(long session)
    {
        if (ephemeral)
            _ownSessions.Add(session);
    }

    public void Confirm(ZnodeStat stat)
    {
        Expect(stat.EphemeralOwner);
        (_created, _unconfirmed) = (stat.Czxid, null);
    }

    /// <summary>
    /// Records the data of a create that got no response. If a persistent znode with this data and version 0 is found later, that create is
    /// assumed to have made it.
    /// </summary>
    public void Suspect(byte[] data) => _unconfirmed = data;

    /// <summary>Whether a znode belongs to the handle. An ephemeral znode must also belong to the current session.</summary>
    public bool Covers(Znode znode)
    {
        ZnodeStat stat = znode.Stat;
        if (ephemeral)
            return stat.EphemeralOwner == context.Client.Session.Id;
        if (shared)
            return stat.EphemeralOwner == 0;
        if (_unconfirmed is { } sent && stat is { EphemeralOwner: 0, Version: 0 } && znode.Data.Span.SequenceEqual(sent))
            Confirm(stat);
        return stat.Czxid == _created;
    }

    /// <summary>Whether a znode was left by an earlier session of the handle.</summary>
    public bool IsLeftOver(Znode znode) => _ownSessions.Contains(znode.Stat.EphemeralOwner);

    /// <summary>Whether a znode is ephemeral and belongs to the current session or an earlier session of the handle.</summary>
    public bool IsOwned(in ZnodeStat stat) =>
        stat.EphemeralOwner != 0 && (stat.EphemeralOwner == context.Client.Session.Id || _ownSessions.Contains(stat.EphemeralOwner));

    /// <summary>Whether another owner's znode has blocked the path for a session timeout.</summary>
    public bool IsBlockedTooLong(Znode znode)
    {
        if (_taken != znode.Stat.Czxid)
        {
            (_taken, _takenSince) = (znode.Stat.Czxid, context.Time.GetTimestamp());
            context.Logger.RegistrationTaken(znode.Path, znode.Stat.EphemeralOwner);
        }

        return context.Time.GetElapsedTime(_takenSince) > context.Client.Session.Timeout;
    }
}
