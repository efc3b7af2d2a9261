using Coordination.Protocol;

namespace Coordination.Compatibility.Tests.Differential;

/// <summary>
/// A request to which Coordination deliberately responds differently from Apache. docs/internals/protocol.md lists these requests
/// with their reasons.
/// </summary>
/// <param name="Holds">Returns whether Apache's and Coordination's responses differ in the expected way.</param>
internal sealed record AcceptedDifference(string Request, Func<MaskedResponse, MaskedResponse, bool> Holds)
{
    public static IReadOnlyList<AcceptedDifference> All { get; } =
    [
        new("exists without the right", static (apache, coordination) => apache.Error == ErrorCode.Ok && coordination.Error == ErrorCode.NoAuth),
        new("multi with a create of null", HasNoList), new("multi with a delete of null", HasNoList), new("multi with a set of null", HasNoList),
        new("multi with a check of null", HasNoList), new("multiRead of null", HasNoList), new("multiRead with a write", HasNoList),
        new("sync of null", static (apache, coordination) => apache.Body == "ffffffff" && coordination.Body == "00000000"),
        new(
            "create2 in a multi",
            static (apache, coordination) => apache.Body.StartsWith("00000001", StringComparison.Ordinal)
                && coordination.Body.StartsWith("0000000f", StringComparison.Ordinal)),
        new("flags 9 in a multi", static (apache, coordination) => apache.Error == ErrorCode.Ok && coordination.Error == ErrorCode.MarshallingError),
        new(
            "null ACL in a multi", static (apache, coordination) => apache.Error == ErrorCode.Ok && coordination.Error == ErrorCode.MarshallingError),
        new(
            "checkWatches of type 5",
            static (apache, coordination) => apache.Error == ErrorCode.MarshallingError && coordination.Error == ErrorCode.NoWatcher),
        new(
            "createSession from a client",
            static (apache, coordination) => apache.Length == 37 && coordination is { Error: ErrorCode.Unimplemented, LivesOn: false }),
        new("auth cut short", static (apache, coordination) => apache.Error is null && coordination is { Error: ErrorCode.AuthFailed, LivesOn: false }),
        new(
            "deleteContainer from a client",
            static (apache, coordination) => apache.LivesOn == true && coordination is { Error: ErrorCode.Unimplemented, LivesOn: true }),
    ];

    private static bool HasNoList(MaskedResponse apache, MaskedResponse coordination) =>
        apache == coordination with { Body = "ffffffff01ffffffff", Length = coordination.Length + MultiHeader.Size } && coordination.Error == ErrorCode.MarshallingError;
}
