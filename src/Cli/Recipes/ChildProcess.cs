using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Coordination.Cli.Recipes;

/// <summary>
/// A command and the processes that it starts. On a terminal they stay in the tool's process group, so that job control works as it would
/// without the tool. Otherwise Linux gives them their own group, which ends if the tool is killed.
/// </summary>
internal sealed class ChildProcess : IDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    /// <summary>Limits the wait after SIGKILL, which cannot end another user's process or a process that is stuck in the kernel.</summary>
    private static readonly TimeSpan KillTimeout = TimeSpan.FromSeconds(10);

    private readonly int _id;
    private readonly Task<int> _exit;

    // The command has either a group of its own or a Process object.
    private readonly int? _group;
    private readonly Process? _process;
    private readonly PosixSignalRegistration? _reaper;
    private readonly KillOnClose _killOnClose = new();

    /// <summary>
    /// Processes that earlier commands of the interactive shell left running, which must not be stopped with this command. Null unless the
    /// tool is a Linux child subreaper, that is, a process that adopts its orphaned descendants.
    /// </summary>
    private readonly HashSet<(int Id, string Started)>? _unrelated;

    /// <summary>
    /// The command's descendants seen so far. They are remembered because, unless the tool adopts orphans, a process can no longer be
    /// traced to the command after its parent exits.
    /// </summary>
    private readonly HashSet<(int Id, string Started)> _known = [];
    private readonly Lock _gate = new();

    private ChildProcess(ProcessStartInfo start, Terminal terminal)
    {
        if (terminal.IsProcess && !OperatingSystem.IsWindows())
            Posix.RestoreBrokenPipeForChildren();
        if (terminal.IsProcess && Posix.TryAdoptOrphans())
            _unrelated = [.. ProcessTable.TreesOf(ProcessTable.Read(), IsChildOfTool).Select(static entry => (entry.Id, entry.Started))];

        try
        {
            using ProcessGroup? group = ProcessGroup.TryCreate(terminal);
            if (group is null)
            {
                _process = Process.Start(start)!;
                (_id, _exit) = (_process.Id, ExitOfAsync(_process));
            }
            else
            {
                _group = group.Id;
                _killOnClose.Add(-group.Id);
                (_id, _exit) = group.Start(start);
            }
        }
        catch
        {
            _killOnClose.Dispose();
            throw;
        }

        // A command such as timeout or setsid moves to a new group, which gets the command's ID.
        _killOnClose.Add(_id);
        _killOnClose.Add(-_id);
        if (_unrelated is not null && OperatingSystem.IsLinux())
            _reaper = PosixSignalRegistration.Create(PosixSignal.SIGCHLD, _ => ReapOrphans(commandId: _id));
    }

    public static ChildProcess Start(ProcessStartInfo start, (string Name, string Value) variable, Terminal terminal)
    {
        start.WorkingDirectory = terminal.WorkingDirectory;
        start.Environment.Clear();
        foreach ((string name, string value) in terminal.Variables)
            start.Environment[name] = value;
        start.Environment[variable.Name] = variable.Value;
        try
        {
            return new(start, terminal);
        }
        catch (Win32Exception e)
        {
            throw new CliException(
                ProgramSearch.CannotRun,
                $"Cannot run {start.FileName}: {new Win32Exception(e.NativeErrorCode).Message.TrimEnd('.')}."
                + (OperatingSystem.IsWindows() ? "" : " A script needs LF line endings and a first line such as #!/bin/sh."),
                e);
        }
    }

    /// <summary>Returns the command's exit code once it has ended.</summary>
    public Task<int> WaitAsync(CancellationToken cancellationToken) => _exit.WaitAsync(cancellationToken);

    /// <summary>Leaves the background processes of a finished command running when the tool ends.</summary>
    public void Detach() => _killOnClose.Disarm();

    /// <summary>
    /// Sends a signal to the command's own process, so that the command decides how to stop its children. SIGINT and SIGQUIT go to its
    /// whole group, as from a terminal, because a shell does not act on them until the program that it waits for has ended.
    /// </summary>
    public void Forward(int signal)
    {
        if (FindRunning().Contains(_id))
            Posix.Send(signal is Posix.Interrupt or Posix.Quit && _group is { } group && Posix.GroupOf(_id) == group ? -group : _id, signal);
    }

    /// <summary>Terminates the command and its descendants, and kills those that remain after the grace period.</summary>
    /// <returns>The IDs of the processes that could not be killed.</returns>
    public async Task<List<int>> StopAsync(TimeSpan grace)
    {
        var elapsed = Stopwatch.StartNew();
        if (OperatingSystem.IsWindows())
            return await KillOnWindowsAsync(_process!);

        List<int> running = FindRunning();
        running.ForEach(static id => Posix.Send(id, Posix.Terminate));
        for (; running.Count > 0 && elapsed.Elapsed < grace + KillTimeout; running = FindRunning())
        {
            if (elapsed.Elapsed >= grace)
                running.ForEach(static id => Posix.Send(id, Posix.Kill));
            await Task.Delay(PollInterval, CancellationToken.None);
        }

        return running;
    }

    public void Dispose()
    {
        _killOnClose.Dispose();
        _reaper?.Dispose();
        _process?.Dispose();
    }

    private static async Task<int> ExitOfAsync(Process process)
    {
        await process.WaitForExitAsync(CancellationToken.None);
        return process.ExitCode;
    }

    private static bool IsChildOfTool(ProcessEntry entry) => entry.Parent == Environment.ProcessId;

    /// <summary>Reaps adopted orphans, which would otherwise stay zombies because only the command itself is waited for.</summary>
    private static void ReapOrphans(int commandId)
    {
        foreach (ProcessEntry entry in ProcessTable.Read().Where(entry => entry.HasEnded && IsChildOfTool(entry) && entry.Id != commandId))
            Posix.Reap(entry.Id);
    }

    /// <summary>
    /// Returns the IDs of the command and its descendants that are still running. An empty result is checked a second time, because one
    /// read of the process table can miss a child whose parent forks and exits during the read.
    /// </summary>
    private List<int> FindRunning() => ReadRunning() is [_, ..] running ? running : ReadRunning();

    private List<int> ReadRunning()
    {
        lock (_gate)
        {
            List<ProcessEntry> table = ProcessTable.Read();
            int? command = _exit.IsCompleted ? null : _id;
            List<ProcessEntry> found = ProcessTable.TreesOf(table, entry => entry.Id == command
                || _known.Contains((entry.Id, entry.Started))
                || (IsChildOfTool(entry) && _unrelated?.Contains((entry.Id, entry.Started)) == false));
            _known.UnionWith(found.Select(static entry => (entry.Id, entry.Started)));

            // Treat the command as running until its exit code is known, because its main thread can exit before its other threads.
            return [.. found.Where(entry => !entry.HasEnded || entry.Id == command).Select(static entry => entry.Id)];
        }
    }

    /// <summary>Kills the processes immediately, because Windows has no equivalent of SIGTERM.</summary>
    private static async Task<List<int>> KillOnWindowsAsync(Process process)
    {
        try
        {
            process.Kill(entireProcessTree: true);
            await process.WaitForExitAsync(CancellationToken.None).WaitAsync(KillTimeout, CancellationToken.None);
            return [];
        }
        catch (Exception e) when (e is Win32Exception or AggregateException or TimeoutException)
        {
            return [process.Id];
        }
    }
}
