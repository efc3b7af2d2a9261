using Microsoft.Extensions.Logging;

namespace Coordination.Server.Diagnostics;

/// <summary>The systemd journal, which reads a priority such as <c>&lt;3&gt;</c> from the start of each line and removes it.</summary>
internal static class Journal
{
    public static bool IsStandardOutput => IsConnectedTo("/proc/self/fd/1");

    public static bool IsStandardError => IsConnectedTo("/proc/self/fd/2");

    public static string PrefixOf(LogLevel level) => level switch
    {
        LogLevel.Trace or LogLevel.Debug => "<7>",
        LogLevel.Information => "<6>",
        LogLevel.Warning => "<4>",
        LogLevel.Error => "<3>",
        _ => "<2>",
    };

    /// <summary>Gives each line of a text the priority, if standard error is the journal.</summary>
    public static string ForStandardError(LogLevel level, string text) => IsStandardError
        ? string.Join('\n', text.Split('\n').Select(line => line.Length == 0 ? line : PrefixOf(level) + line))
        : text;

    /// <summary>The variable alone is no evidence, because a process inherits it even if its output goes to a file or a pipe.</summary>
    private static bool IsConnectedTo(string descriptor)
    {
        if (!OperatingSystem.IsLinux() || Environment.GetEnvironmentVariable("JOURNAL_STREAM")?.Split(':') is not [_, var inode])
            return false;

        try
        {
            return new FileInfo(descriptor).LinkTarget == $"socket:[{inode}]";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
