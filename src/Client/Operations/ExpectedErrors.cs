using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>The error codes that a call expects as normal results. They do not count as errors in spans and metrics.</summary>
[Flags]
internal enum ExpectedErrors
{
    None = 0,

    /// <summary>The znode or its parent does not exist.</summary>
    Absent = 1,

    /// <summary>The znode already exists.</summary>
    Exists = 2,

    /// <summary>The version does not match.</summary>
    OtherVersion = 4,

    /// <summary>The server is too old for the request, and the client has a fallback.</summary>
    Unknown = 8,
}

internal static class ExpectedErrorsExtensions
{
    /// <summary>Whether the server's error code is one of the expected results. Success always is.</summary>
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
