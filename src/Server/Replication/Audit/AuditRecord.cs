using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Sessions;

namespace Coordination.Server.Replication;

internal enum AuditOperation
{
    Create,
    Delete,
    SetData,
    SetAcl,
    Reconfig,

    /// <summary>A multi that did not succeed. A successful one has a record for each of its writes instead.</summary>
    Multi,

    /// <summary>The server deleted an ephemeral znode because its session ended.</summary>
    EphemeralDeletion,
    ServerStart,
    ServerStop,
}

internal enum AuditResult
{
    Success,
    Failure,

    /// <summary>The operation was started, and this server does not know its outcome.</summary>
    Invoked,
}

/// <summary>One line of the audit log, before it is formatted. Its strings come from clients and are not yet escaped or masked.</summary>
internal sealed record AuditRecord(AuditOperation Operation, AuditResult Result)
{
    public long? Session { get; init; }

    /// <summary>The client's identities when it sent the request; null if the server acted on its own.</summary>
    public AuthId[]? Identities { get; init; }

    public string? Path { get; init; }

    public CreateMode? Mode { get; init; }

    public IReadOnlyList<Acl>? Acl { get; init; }
}
