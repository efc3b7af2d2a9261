using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>The error codes that a call expects as normal results. They do not count as errors in spans and metrics.</summary>
[Flags]
internal enum Answers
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

internal static class AnswersExtensions
{
    /// <summary>Whether the server's error code is one of the expected results. Success always is.</summary>
    public static bool Include(this Answers answers, ErrorCode code) => code switch
    {
        ErrorCode.Ok => true,
        ErrorCode.NoNode => answers.HasFlag(Answers.Absent),
        ErrorCode.NodeExists => answers.HasFlag(Answers.Exists),
        ErrorCode.BadVersion => answers.HasFlag(Answers.OtherVersion),
        ErrorCode.Unimplemented => answers.HasFlag(Answers.Unknown),
        _ => false,
    };
}
