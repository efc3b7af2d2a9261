using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Differential.Scripts;

/// <summary>
/// A difference between Apache and Coordination that any script step may show. docs/internals/protocol.md gives the reason.
/// </summary>
/// <param name="Holds">Given the request, Apache's error code and Coordination's, returns whether this difference applies.</param>
internal sealed record ScriptDifference(string Row, Func<ScriptRequest, ErrorCode, ErrorCode, bool> Holds)
{
    public static IReadOnlyList<ScriptDifference> All { get; } =
    [
        new("exists without the right", static (request, apache, coordination) =>
            request.Operation == OpCode.Exists && apache == ErrorCode.Ok && coordination == ErrorCode.NoAuth),
        new("flags 9 in a multi", static (request, apache, coordination) =>
            request.Operation == OpCode.Multi && apache == ErrorCode.Ok && coordination == ErrorCode.MarshallingError && HasUnknownFlags(request)),
        new("null ACL in a multi", static (request, apache, coordination) =>
            request.Operation == OpCode.Multi && apache == ErrorCode.Ok && coordination == ErrorCode.MarshallingError && HasNullList(request)),
        new("checkWatches of type 5", static (request, apache, coordination) =>
            request.Operation is OpCode.CheckWatches or OpCode.RemoveWatches && request.Parts[^1] is 4 or 5
            && apache == ErrorCode.MarshallingError && coordination is ErrorCode.NoWatcher or ErrorCode.Ok),
        new("checkWatches of a watch of another session", static (request, apache, coordination) =>
            request.Operation == OpCode.CheckWatches && apache == ErrorCode.Ok && coordination == ErrorCode.NoWatcher),
        new("a write that cannot be decoded", static (request, apache, coordination) =>
            IsWrite(request.Operation) && apache == ErrorCode.MarshallingError && coordination == apache)
        { OneTakesAZxid = true },
        new("create of null with flags that do not exist", static (request, apache, coordination) =>
            IsWrite(request.Operation) && request.Parts[0] is null && apache == ErrorCode.BadArguments && coordination == ErrorCode.MarshallingError),
        new("multi or multiRead that cannot be answered", static (request, apache, coordination) =>
            request.Operation is OpCode.Multi or OpCode.MultiRead && apache == ErrorCode.MarshallingError && coordination == apache)
        { OneTakesAZxid = true },
        new("ACL with a null id", static (request, apache, coordination) =>
            apache == ErrorCode.MarshallingError && HasNullIdentity(request.Parts)
            && (coordination == ErrorCode.InvalidAcl || (coordination == ErrorCode.Ok && request.Operation == OpCode.Multi))),
        new("deleteContainer from a client", static (request, apache, coordination) =>
            request.Operation == OpCode.DeleteContainer && apache == ErrorCode.BadArguments && coordination == ErrorCode.Unimplemented)
        { OneTakesAZxid = true },
    ];

    public int Count { get; private set; }

    /// <summary>Whether the request consumes a zxid on only one of the servers.</summary>
    public bool OneTakesAZxid { get; private init; }

    /// <summary>Returns the accepted difference that matches two replies, or null.</summary>
    public static ScriptDifference? Met(Observation apache, Observation coordination)
    {
        ErrorCode apacheError = ResponseFields.ErrorOf(apache);
        ErrorCode coordinationError = ResponseFields.ErrorOf(coordination);
        if (All.FirstOrDefault(difference => difference.Holds(apache.Request!, apacheError, coordinationError)) is not { } met)
            return null;

        met.Count++;
        return met;
    }

    /// <summary>
    /// Whether this is the accepted difference for a truncated auth request: Apache just closes the connection, whereas Coordination sends
    /// an error first.
    /// </summary>
    public static bool IsAuthCutShort(Observation? apache, Observation? coordination) =>
        apache is { Kind: ObservationKind.End }
        && coordination is { Kind: ObservationKind.Reply, Request: { Operation: OpCode.Auth, Damage: not null } }
        && ResponseFields.ErrorOf(coordination) == ErrorCode.AuthFailed;

    /// <summary>
    /// Whether Apache left a session's old connection open after the session moved to a new one. When Apache cleans up a closed connection,
    /// it unregisters whichever connection the session has at that moment. If Apache notices the close late, it unregisters the session's
    /// next connection by mistake, and later fails to close that one.
    /// </summary>
    public static bool IsForgottenConnection(ScriptStep step, List<Observation> apache, List<Observation> coordination) =>
        step switch
        {
            Handshake { Kind: HandshakeKind.Takeover } => apache is [{ Kind: ObservationKind.Handshake }, .., { Kind: ObservationKind.Silence }]
                && coordination is [{ Kind: ObservationKind.Handshake }, .., { Kind: ObservationKind.End }],

            // The last observation is the server closing the rejected connection.
            Handshake { Kind: HandshakeKind.WrongPassword } =>
                apache is [{ Kind: ObservationKind.Handshake }, .., { Kind: ObservationKind.Silence }, { Kind: ObservationKind.End }]
                && coordination is [{ Kind: ObservationKind.Handshake }, .., { Kind: ObservationKind.End }, { Kind: ObservationKind.End }],
            _ => false,
        };

    /// <summary>
    /// Whether only Apache's quota rejected a write of a kind that can free space. Whether it does free space depends on the tree, which
    /// the simulation's model checks.
    /// </summary>
    public static bool IsFreeingWrite(List<Observation> apache, List<Observation> coordination) =>
        apache.Exists(static seen => seen.Request is { Operation: OpCode.SetData or OpCode.Multi } && ExceedsQuota(seen))
        && coordination.Exists(static seen => seen.Kind == ObservationKind.Reply)
        && !coordination.Exists(ExceedsQuota);

    private static bool ExceedsQuota(Observation seen) => seen.Kind == ObservationKind.Reply && ResponseFields.ErrorOf(seen) switch
    {
        ErrorCode.Ok when seen.Request is { Operation: OpCode.Multi } =>
            RawReply.Parse(seen.Frame).As<MultiResponse>().Results.Any(static result => result.Error == ErrorCode.QuotaExceeded),
        var error => error == ErrorCode.QuotaExceeded,
    };

    private static bool HasNullList(ScriptRequest multi) =>
        multi.Parts.Any(static part => part is object?[] { Length: > 5 } record && record[5] is object?[] and [null]);

    private static bool HasNullIdentity(object?[] parts) =>
        parts is [int, "digest" or "ip" or "world", null] || parts.Any(static part => part is object?[] inner && HasNullIdentity(inner));

    private static bool IsWrite(OpCode operation) => operation
        is OpCode.Create or OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl
        or OpCode.Delete or OpCode.SetData or OpCode.SetAcl;

    private static bool HasUnknownFlags(ScriptRequest multi) => multi.Parts.Any(static part =>
        part is object?[] { Length: > 3 } record
        && record[0] is (int)OpCode.Create or (int)OpCode.Create2 or (int)OpCode.CreateContainer
        && record[^1] is < 0 or > 6);
}
