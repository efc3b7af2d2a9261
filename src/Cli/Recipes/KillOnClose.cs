using System.Runtime.InteropServices;

namespace Coordination.Cli.Recipes;

/// <summary>Makes Linux send SIGKILL to processes when this object is disposed or the tool ends, even if the tool is killed.</summary>
/// <remarks>
/// The tool holds both ends of a pipe, and each end asks for a signal when the other one closes (see <c>F_SETSIG</c> in fcntl(2)). The kernel
/// closes them when the tool's last thread ends. It remembers the process and not its ID, so it never signals a later process with that ID.
/// <c>PR_SET_PDEATHSIG</c> would not do: only the child can set it, it fires when the starting thread ends, and a change of user clears it.
/// </remarks>
internal sealed class KillOnClose : IDisposable
{
    private const int CloseOnExec = 0x80000;
    private const int SignalDriven = 0x2000;
    private const int SetFlags = 4;
    private const int SetOwner = 8;
    private const int SetSignal = 10;

    // Plain descriptors, because the finalizer of a SafeHandle could kill a healthy process.
    private readonly List<int> _ends = [];

    /// <summary>Adds a process, or a process group if the ID is negative. It may have ended, so failure is not reported. Only Linux supports this.</summary>
    public void Add(int id)
    {
        int[] ends = new int[2];
        if (!OperatingSystem.IsLinux() || Pipe(ends, CloseOnExec) != 0)
            return;

        _ends.AddRange(ends);
        foreach (int end in ends)
        {
            if (Control(end, SetSignal, Posix.Kill) == 0 && Control(end, SetOwner, id) == 0)
                _ = Control(end, SetFlags, SignalDriven);
        }
    }

    /// <summary>Lets all processes that were added live on.</summary>
    public void Disarm() => _ends.ForEach(static end => _ = Control(end, SetFlags, 0));

    public void Dispose()
    {
        _ends.ForEach(static end => _ = Close(end));
        _ends.Clear();
    }

    [DllImport("libc", EntryPoint = "pipe2")]
    private static extern int Pipe([Out] int[] ends, int flags);

    [DllImport("libc", EntryPoint = "fcntl")]
    private static extern int Control(int descriptor, int command, nint argument);

    [DllImport("libc", EntryPoint = "close")]
    private static extern int Close(int descriptor);
}
