using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Coordination.Cli.Recipes;

/// <summary>A new Linux process group for one command. <see cref="Process"/> cannot start a program in one.</summary>
/// <remarks>
/// The group's leader is a child that exits at once, and that stays a zombie until the command has joined. The command must not be the
/// leader: a leader cannot call <c>setsid</c>, so the program of that name would fork, report success and do its work without the lock.
/// </remarks>
internal sealed class ProcessGroup : IDisposable
{
    private const int ChildEnded = 17;
    private const int Interrupted = 4;
    private const int SpawnInGroup = 2;
    private const int LeaderStackSize = 64 * 1024;

    /// <summary>More than the size of <c>posix_spawnattr_t</c> and of <c>struct sigaction</c> in any C library.</summary>
    private const int StructureWords = 128;

    private ProcessGroup(int id) => Id = id;

    public int Id { get; }

    /// <summary>Returns null where the command must stay in the tool's group, or where Linux refuses another process.</summary>
    public static ProcessGroup? TryCreate(Terminal terminal)
    {
        // Only the foreground group may read from a terminal. Process 1 needs no group, because its whole container ends with it, and
        // there the runtime would take the exit code of a child that it has not started.
        if (!OperatingSystem.IsLinux() || !terminal.IsProcess || terminal.IsInputTerminal || Posix.HasTerminal() || Environment.ProcessId == 1)
            return null;

        KeepExitCodes();
        nint stack = Marshal.AllocHGlobal(LeaderStackSize);
        int leader = Posix.HarmlessFunction is not 0 and nint function ? Clone(function, stack + LeaderStackSize, ChildEnded, 0) : -1;
        Marshal.FreeHGlobal(stack);
        if (leader < 0)
            return null;

        var group = new ProcessGroup(leader);
        if (SetGroup(leader, leader) == 0)
            return group;

        group.Dispose();
        return null;
    }

    /// <summary>Starts a program with the tool's streams and working directory.</summary>
    /// <returns>Its process ID, and its exit code, which is 128 plus the number of a signal that ended it.</returns>
    /// <exception cref="Win32Exception">The program cannot be run.</exception>
    public (int Id, Task<int> Exit) Start(ProcessStartInfo start)
    {
        nint[] arguments = ToNative([start.FileName, .. start.ArgumentList]);
        nint[] variables = ToNative(start.Environment.Select(static variable => $"{variable.Key}={variable.Value}"));
        nint[] attributes = new nint[StructureWords];
        try
        {
            Check(InitializeAttributes(attributes));
            Check(SetFlags(attributes, SpawnInGroup));
            Check(SetGroupAttribute(attributes, Id));
            Check(Spawn(out int id, arguments[0], fileActions: 0, attributes, arguments, variables));
            return (id, Task.Factory.StartNew(() => WaitFor(id), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default));
        }
        finally
        {
            _ = DestroyAttributes(attributes);
            Array.ForEach([.. arguments, .. variables], Marshal.FreeCoTaskMem);
        }
    }

    /// <summary>Removes the leader. The group lasts as long as it has another member.</summary>
    public void Dispose()
    {
        Posix.Send(Id, Posix.Kill);
        _ = WaitPid(Id, out _, options: 0);
    }

    /// <summary>Linux discards the exit codes of children while SIGCHLD is ignored, which the tool can have inherited from its caller.</summary>
    private static void KeepExitCodes()
    {
        const nint Ignore = 1;
        nint[] current = new nint[StructureWords];
        if (SignalAction(ChildEnded, action: null, current) == 0 && current[0] == Ignore)
            _ = SignalAction(ChildEnded, new nint[StructureWords], current);
    }

    private static int WaitFor(int id)
    {
        int status;
        while (WaitPid(id, out status, options: 0) < 0)
        {
            if (Marshal.GetLastPInvokeError() is not Interrupted and int error)
                throw new Win32Exception(error);
        }

        return (status & 0x7F) is not 0 and int signal ? Posix.SignalExitBase + signal : (status >> 8) & 0xFF;
    }

    private static nint[] ToNative(IEnumerable<string> texts) => [.. texts.Select(Marshal.StringToCoTaskMemUTF8), 0];

    private static void Check(int error)
    {
        if (error != 0)
            throw new Win32Exception(error);
    }

    // Unlike fork, clone runs no managed code in the child.
    [DllImport("libc", EntryPoint = "clone")]
    private static extern int Clone(nint function, nint stackTop, int flags, nint argument);

    [DllImport("libc", EntryPoint = "setpgid")]
    private static extern int SetGroup(int processId, int groupId);

    [DllImport("libc", EntryPoint = "sigaction")]
    private static extern int SignalAction(int signal, nint[]? action, [Out] nint[] previous);

    [DllImport("libc", EntryPoint = "waitpid", SetLastError = true)]
    private static extern int WaitPid(int processId, out int status, int options);

    [DllImport("libc", EntryPoint = "posix_spawn")]
    private static extern int Spawn(out int processId, nint file, nint fileActions, nint[] attributes, nint[] arguments, nint[] variables);

    [DllImport("libc", EntryPoint = "posix_spawnattr_init")]
    private static extern int InitializeAttributes([In, Out] nint[] attributes);

    [DllImport("libc", EntryPoint = "posix_spawnattr_setflags")]
    private static extern int SetFlags([In, Out] nint[] attributes, short flags);

    [DllImport("libc", EntryPoint = "posix_spawnattr_setpgroup")]
    private static extern int SetGroupAttribute([In, Out] nint[] attributes, int groupId);

    [DllImport("libc", EntryPoint = "posix_spawnattr_destroy")]
    private static extern int DestroyAttributes([In, Out] nint[] attributes);
}
