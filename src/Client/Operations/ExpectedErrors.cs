using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>The error codes that a call expects as normal results. They do not count as errors in spans and metrics.</summary>
[Flags]
internal enum ExpectedErrors
{
    None = 0,

    Absent = 1,

    Exists = 2,

    OtherVersion = 4,

    /// <summary>The server is too old for the request, and the client has a fallback.</summary>
    Unknown = 8,
}

internal static class ExpectedErrorsExtensions
{
    /// <summary>Whether the error code is success or one of the expected errors.</summary>
    public static bool Include(this ExpectedErrors expected, ErrorCode code) => code switch
    {
        ErrorCode.Ok => true,
        ErrorCode.NoNode => expected.HasFlag(ExpectedErrors.Absent),
        ErrorCode.NodeExists => expected.HasFlag(ExpectedErrors.Exists),
        ErrorCode.BadVersion => expected.HasFlag(ExpectedErrors.OtherVersion),
        ErrorCode.Unimplemented => expected.HasFlag(ExpectedErrors.Unknown),
        _ => false,
    };
}
