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

    private const int BrokenPipe = 13;
    private const int SetChildSubreaper = 36;
    private const int NoHang = 1;

    /// <summary>SIGUSR1 and SIGUSR2.</summary>
    public static int[] UserSignals => OperatingSystem.IsLinux() ? [10, 12] : [30, 31];

    /// <summary>Sends a signal. The process may have ended, so failure is not reported.</summary>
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
        if (NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "getpid", out nint harmless))
            _ = NativeSignal(BrokenPipe, harmless);
    }

    /// <summary>Whether this process is in the terminal's foreground process group, so that its children also receive Ctrl+C.</summary>
    public static bool IsInForeground()
    {
        try
        {
            using SafeFileHandle terminal = File.OpenHandle("/dev/tty", share: FileShare.ReadWrite);
            return ForegroundGroup(terminal) == OwnGroup();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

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

    [DllImport("libc", EntryPoint = "getpgrp")]
    private static extern int OwnGroup();
}
