using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Coordination.Cli.Recipes;

/// <summary>The Linux and macOS process-control calls that .NET does not expose.</summary>
internal static class Posix
{
    public const int HangUp = 1;
    public const int Interrupt = 2;
    public const int Quit = 3;
    public const int Kill = 9;
    public const int Terminate = 15;

    /// <summary>By shell convention, a process that a signal has ended has this exit code plus the signal's number.</summary>
    public const int SignalExitBase = 128;

    private const int BrokenPipe = 13;
    private const int SetChildSubreaper = 36;
    private const int NoHang = 1;

    /// <summary>SIGUSR1 and SIGUSR2.</summary>
    public static int[] UserSignals => OperatingSystem.IsLinux() ? [10, 12] : [30, 31];

    /// <summary>The address of a C function that has no effect, or 0.</summary>
    public static nint HarmlessFunction => NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "getpid", out nint address) ? address : 0;

    /// <summary>Sends a signal, to a process group if the ID is negative. The process may have ended, so failure is not reported.</summary>
    public static void Send(int processId, int signal) => _ = NativeKill(processId, signal);

    /// <summary>Removes an exited child process (a zombie) from the process table.</summary>
    public static void Reap(int processId) => _ = WaitPid(processId, status: 0, NoHang);

    /// <summary>Makes this process a child subreaper, so that orphaned descendants become its children and can still be found.</summary>
    public static bool TryAdoptOrphans() => OperatingSystem.IsLinux() && Prctl(SetChildSubreaper, 1, 0, 0, 0) == 0;

    /// <summary>
    /// Makes child processes start with the default SIGPIPE behavior. The .NET runtime ignores SIGPIPE, and a child would inherit that
    /// setting and keep writing to a closed pipe. This method installs a no-op handler instead, which exec resets to the default.
    /// </summary>
    public static void RestoreBrokenPipeForChildren()
    {
        if (HarmlessFunction is not 0 and nint harmless)
            _ = NativeSignal(BrokenPipe, harmless);
    }

    /// <summary>Whether this process is in the terminal's foreground process group, so that its children also receive Ctrl+C.</summary>
    public static bool IsInForeground() => ReadForegroundGroup() == GroupOf(Environment.ProcessId);

    /// <summary>Whether this process has a controlling terminal, which a command can open even if its streams are redirected.</summary>
    public static bool HasTerminal() => ReadForegroundGroup() is not null;

    private static int? ReadForegroundGroup()
    {
        try
        {
            using SafeFileHandle terminal = File.OpenHandle("/dev/tty", share: FileShare.ReadWrite);
            return ForegroundGroup(terminal);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>Returns the ID of a process's group, or -1.</summary>
    [DllImport("libc", EntryPoint = "getpgid")]
    public static extern int GroupOf(int processId);

    [DllImport("libc", EntryPoint = "kill")]
    private static extern int NativeKill(int processId, int signal);

    [DllImport("libc", EntryPoint = "signal")]
    private static extern nint NativeSignal(int signal, nint handler);

    [DllImport("libc", EntryPoint = "waitpid")]
    private static extern int WaitPid(int processId, nint status, int options);

    [DllImport("libc", EntryPoint = "prctl")]
    private static extern int Prctl(int option, nuint second, nuint third, nuint fourth, nuint fifth);

    [DllImport("libc", EntryPoint = "tcgetpgrp")]
    private static extern int ForegroundGroup(SafeFileHandle terminal);
}
