using Coordination.Testing;

namespace Coordination.Server.Slow.Tests.Liveness;

/// <summary>Holds one thread of a test's server at a system call. The other threads keep running, and the process can still exit.</summary>
internal sealed class StuckThreads : IDisposable
{
    private const string Source = """
        #define _GNU_SOURCE
        #include <signal.h>
        #include <stdio.h>
        #include <stdlib.h>
        #include <string.h>
        #include <sys/ptrace.h>
        #include <sys/syscall.h>
        #include <sys/wait.h>

        static int matches(const char *call, long number)
        {
            if (!strcmp(call, "fdatasync"))
                return number == SYS_fdatasync;
            if (!strcmp(call, "statfs"))
                return number == SYS_statfs;
        #ifdef SYS_epoll_wait
            if (number == SYS_epoll_wait)
                return 1;
        #endif
            return number == SYS_epoll_pwait;
        }

        int main(int count, char **arguments)
        {
            int thread = atoi(arguments[1]), status;
            setbuf(stdout, NULL);
            if (ptrace(PTRACE_SEIZE, thread, 0L, (long)PTRACE_O_TRACESYSGOOD) || ptrace(PTRACE_INTERRUPT, thread, 0L, 0L))
                return perror("ptrace"), 1;
            puts("attached");
            while (waitpid(thread, &status, __WALL) > 0 && WIFSTOPPED(status))
            {
                struct __ptrace_syscall_info info;
                ptrace(PTRACE_GET_SYSCALL_INFO, thread, sizeof info, &info);
                if (info.op == PTRACE_SYSCALL_INFO_ENTRY && matches(arguments[2], info.entry.nr))
                    puts("held");
                else
                    ptrace(PTRACE_SYSCALL, thread, 0L, (WSTOPSIG(status) & 0x7f) == SIGTRAP ? 0L : (long)WSTOPSIG(status));
            }
        }
        """;

    private readonly TempDirectory _directory = new();

    public Task BuildAsync()
    {
        Peers.Require(Peer.Strace);
        FakeDns.RequireCompiler();
        return ProcessRunner.CheckAsync(FakeDns.Compiler, ["-x", "c", "-o", _directory.Combine("hold"), "-"], new() { Input = Source }, Cancellation);
    }

    /// <summary>Holds a thread at its next such call, until the returned process is disposed. That process prints "held".</summary>
    /// <param name="call"><c>epoll_wait</c>, <c>fdatasync</c> or <c>statfs</c>.</param>
    public async Task<RunningProcess> HoldAsync(RunningProcess server, string thread, string call)
    {
        // Linux keeps 15 characters of a thread's name.
        string task = Directory.GetDirectories($"/proc/{server.Id}/task").First(task => NameOf(task) == thread[..15]);
        var holder = RunningProcess.Start(_directory.Combine("hold"), [Path.GetFileName(task), call]);
        await holder.WaitForTextAsync("attached", Hang.Limit, Cancellation);
        return holder;
    }

    public void Dispose() => _directory.Dispose();

    private static string? NameOf(string task)
    {
        try
        {
            return File.ReadAllText($"{task}/comm").TrimEnd('\n');
        }
        catch (IOException)
        {
            // The thread has ended.
            return null;
        }
    }
}
