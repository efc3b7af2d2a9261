using System.Diagnostics;

namespace Coordination.Bench.Targets;

/// <summary>Makes a server's disk as slow as network storage, by running the server under <c>strace</c>.</summary>
internal static class FsyncDelay
{
    /// <summary>Returns a command that runs the same program, with the same process ID, and delays each of its fsyncs.</summary>
    public static ProcessStartInfo Add(ProcessStartInfo command, TimeSpan delay)
    {
        if (delay == TimeSpan.Zero)
            return command;

        // strace stops a thread at every system call until the thread first makes a traced one. Every thread starts with set_robust_list.
        return new("strace",
        [
            "--daemonize", "--follow-forks", "--seccomp-bpf", "--output=/dev/null", "--trace=fsync,fdatasync,set_robust_list",
            $"--inject=fsync,fdatasync:delay_enter={(long)delay.TotalMicroseconds}", command.FileName, .. command.ArgumentList,
        ]);
    }
}
