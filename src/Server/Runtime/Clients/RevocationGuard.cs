using System.Net;
using Coordination.Protocol;
using Coordination.Server.Diagnostics;
using Coordination.Server.Network;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Server.Tree;

namespace Coordination.Server.Runtime.Clients;

/// <summary>
/// A copy of the <see cref="RevocationList"/> that any thread can read. It follows the tree instead of the transactions, so it also covers
/// a tree that a snapshot or a restore has replaced.
/// </summary>
internal sealed class RevocationGuard
{
    private readonly Replica _replica;
    private readonly ServerLog _log;
    private volatile HashSet<string> _keys = [];
    private Zxid? _checkedAt;
    private (long Pzxid, int Count) _version;

    public RevocationGuard(Replica replica, ServerLog log)
    {
        _replica = replica;
        _log = log;
        Refresh();
    }

    /// <summary>Raised on the event loop after the list has changed.</summary>
    public event EventHandler? Changed;

    public int Count => _keys.Count;

    /// <summary>Whether a connection must be closed because its certificate is revoked. If so, logs that cause.</summary>
    public bool Rejects(ClientCertificate? certificate, EndPoint? remote)
    {
        if (certificate is null || !_keys.Contains(certificate.Key))
            return false;

        _log.CertificateRevoked(remote, certificate.Subject, certificate.Key);
        return true;
    }

    /// <summary>Updates the copy, and returns whether the list has changed. Only the event loop calls it.</summary>
    public bool Refresh()
    {
        if (_checkedAt == _replica.LastProcessed || _replica.State.Access.IgnoresRevocations)
            return false;

        _checkedAt = _replica.LastProcessed;
        Znode? list = _replica.State.Tree.Find(RevocationList.Path);
        (long, int) version = list is { } znode ? (znode.Stat.Pzxid, znode.ChildCount) : default;
        if (version == _version)
            return false;

        _version = version;
        _keys = new(RevocationList.KeysIn(_replica.State.Tree), StringComparer.Ordinal);
        Changed?.Invoke(this, EventArgs.Empty);
        return true;
    }
}
