using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server.Commands;

namespace Coordination.Cli;

/// <summary>Ends a command with an exit code and an error message. The message is escaped on output, so it may quote znode data.</summary>
internal sealed class CliException(int exitCode, string message, Exception? innerException = null) : Exception(message, innerException)
{
    /// <summary>One of <see cref="ExitCodes"/>.</summary>
    public int Code { get; } = exitCode;

    /// <summary>Creates the exception for an invalid command line or input file.</summary>
    public static CliException Usage(string message, Exception? innerException = null) => new(ExitCodes.Usage, message, innerException);

    /// <summary>Returns the exit code for an exception that a command did not catch.</summary>
    public static int CodeOf(Exception exception) => exception switch
    {
        CliException known => known.Code,
        CoordinationException failed => CodeOf(failed.Code),
        TimeoutException or OperationCanceledException { InnerException: TimeoutException } => ExitCodes.Timeout,
        HttpRequestException => ExitCodes.CannotConnect,
        InvalidDataException => ExitCodes.DataRefused,
        _ when ExitCode.Of(exception) is not ExitCode.Unexpected and var code => code,
        FileNotFoundException or DirectoryNotFoundException => ExitCodes.Usage,
        IOException or UnauthorizedAccessException => ExitCodes.DiskFailed,
        _ => ExitCodes.Unexpected,
    };

    public static int CodeOf(ErrorCode error) => error switch
    {
        ErrorCode.NoNode => ExitCodes.NotFound,
        ErrorCode.NodeExists or ErrorCode.BadVersion or ErrorCode.NotEmpty => ExitCodes.Conflict,
        ErrorCode.NoAuth or ErrorCode.AuthFailed => ExitCodes.AccessDenied,
        ErrorCode.ConnectionLoss or ErrorCode.SessionExpired => ExitCodes.CannotConnect,
        ErrorCode.OperationTimeout => ExitCodes.Timeout,
        _ => ExitCodes.Rejected,
    };
}
