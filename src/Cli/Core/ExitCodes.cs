using Coordination.Server.Commands;

namespace Coordination.Cli;

/// <summary>The tool's exit codes, all listed in docs/cli.md. Codes up to 10 have the same meaning as the server's exit codes.</summary>
internal static class ExitCodes
{
    public const int Success = ExitCode.Stopped;

    /// <summary>An error that has no code of its own.</summary>
    public const int Unexpected = ExitCode.Unexpected;

    /// <summary>The command line, a setting or an input file is invalid.</summary>
    public const int Usage = ExitCode.Configuration;

    /// <summary>Another process uses the data directory.</summary>
    public const int DirectoryLocked = ExitCode.DirectoryLocked;

    /// <summary>The data or the backup is damaged or incomplete.</summary>
    public const int DataRefused = ExitCode.DataRefused;

    /// <summary>The command cannot listen on its address.</summary>
    public const int AddressRefused = ExitCode.AddressRefused;

    /// <summary>A file cannot be written.</summary>
    public const int DiskFailed = ExitCode.DiskFailed;

    /// <summary>No server is reachable, or the connection was lost.</summary>
    public const int CannotConnect = 20;

    /// <summary>The znode, key or context does not exist.</summary>
    public const int NotFound = 21;

    /// <summary>The target already exists, has children, or has another version.</summary>
    public const int Conflict = 22;

    /// <summary>The credentials were rejected or lack a permission.</summary>
    public const int AccessDenied = 23;

    /// <summary>A wait timed out.</summary>
    public const int Timeout = 24;

    /// <summary>The lock was lost while the command ran.</summary>
    public const int LockLost = 25;

    /// <summary>The user declined the confirmation prompt, or the tool could not prompt.</summary>
    public const int Declined = 26;

    /// <summary>The command ran and found a problem or a difference.</summary>
    public const int CheckFailed = 27;

    /// <summary>The server rejected the request for another reason, such as a quota, a size limit or a missing feature.</summary>
    public const int Rejected = 28;

    /// <summary>Ctrl+C or SIGTERM ended the command.</summary>
    public const int Interrupted = 130;

    /// <summary>The reader of standard output closed the pipe.</summary>
    public const int OutputClosed = 141;
}
