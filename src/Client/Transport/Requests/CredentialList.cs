using System.Diagnostics.CodeAnalysis;
using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>The credentials that the client sends on every connection, and those that await a response. Requires the I/O lock.</summary>
internal sealed class CredentialList(IEnumerable<CoordinationCredential> configured)
{
    private readonly List<CredentialEntry> _entries = [.. configured.Select(static credential => new CredentialEntry(credential))];
    private readonly Queue<CredentialEntry> _sent = new();

    /// <summary>Adds a credential and sends it if there is a connection. Duplicates are merged, so that the list cannot keep growing.</summary>
    public void Add(CredentialEntry entry, ServerConnection? connection, TimeSpan now)
    {
        _entries.RemoveAll(entry.Replaces);
        if (_entries.Find(entry.IsSameAs) is { } earlier)
        {
            _ = entry.JoinAsync(earlier);
            return;
        }

        _entries.Add(entry);
        if (connection is not null)
            Send(connection, entry, now);
    }

    public void SendAll(ServerConnection connection, TimeSpan now)
    {
        foreach (CredentialEntry entry in _entries)
            Send(connection, entry, now);
    }

    /// <summary>Dequeues the oldest credential in flight. All auth requests share one xid, so responses are matched by order.</summary>
    public bool TryTakeSent([NotNullWhen(true)] out CredentialEntry? entry) => _sent.TryDequeue(out entry);

    public void ConnectionLost() => _sent.Clear();

    /// <inheritdoc cref="CredentialEntry.Fail"/>
    public void FailAll(string? authenticationFailure)
    {
        foreach (CredentialEntry entry in _entries)
            entry.Fail(authenticationFailure);
    }

    private void Send(ServerConnection connection, CredentialEntry entry, TimeSpan now)
    {
        connection.Write(new RequestHeader(WellKnownXid.Auth, OpCode.Auth), new AuthPacket(0, entry.Credential.Scheme, entry.Credential.ToBytes()));
        entry.SentAt = now;
        _sent.Enqueue(entry);
    }
}
