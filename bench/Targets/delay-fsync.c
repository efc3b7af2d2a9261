// delay-fsync FILE PROGRAM [ARGUMENT...]: becomes the program, and delays each of its fsync and fdatasync calls.
// The file holds the delay in nanoseconds as a 64-bit integer, which may change while the program runs.
//
// A seccomp filter parks those calls in the kernel until a child process lets them continue, so the program's runtime does not matter.
// A preloaded library misses Go's system calls and .NET's P/Invokes. A tracer also stops the program for signals and new threads.
// This is not C#, because a garbage collection would lengthen the delay. It needs Linux 5.19.
#define _GNU_SOURCE
#include <err.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <sched.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { MAX_PARKED = 1024, SECOND = 1000000000 };

static int64_t now(void)
{
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return (int64_t)time.tv_sec * SECOND + time.tv_nsec;
}

static int park_fsyncs(void)
{
    struct sock_filter rules[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fsync, 2, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fdatasync, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
    };
    struct sock_fprog filter = { sizeof rules / sizeof *rules, rules };

    // A signal must not restart the delay, and the filter must not turn on CPU mitigations that a run without it does not have.
    int flags = SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV | SECCOMP_FILTER_FLAG_SPEC_ALLOW;
    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
    return syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, &filter);
}

// Calls of different threads wait at the same time. Returns when the program has ended.
static void release_fsyncs(int listener, int program, const volatile int64_t *delay)
{
    struct { uint64_t id; int64_t due; } parked[MAX_PARKED];
    size_t first = 0, end = 0;

    // A disk does not wait for a free core. Only a privileged process gets this priority.
    sched_setscheduler(0, SCHED_FIFO, &(struct sched_param){ .sched_priority = 1 });
    for (;;) {
        int64_t left = first < end ? parked[first % MAX_PARKED].due - now() : SECOND;
        if (left <= 0) {
            struct seccomp_notif_resp reply = { .id = parked[first++ % MAX_PARKED].id, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE };
            ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &reply);
            continue;
        }

        struct pollfd events[] = { { program, POLLIN, 0 }, { listener, end - first < MAX_PARKED ? POLLIN : 0, 0 } };
        ppoll(events, 2, &(struct timespec){ left / SECOND, left % SECOND }, NULL);
        if (events[0].revents)
            return;

        struct seccomp_notif call = { 0 };
        if ((events[1].revents & POLLIN) && ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call) == 0) {
            parked[end % MAX_PARKED].id = call.id;
            parked[end++ % MAX_PARKED].due = now() + *delay;
        }
    }
}

int main(int count, char **arguments)
{
    if (count < 3)
        errx(2, "Usage: delay-fsync FILE PROGRAM [ARGUMENT...]");

    int64_t *delay = mmap(NULL, sizeof *delay, PROT_READ, MAP_SHARED, open(arguments[1], O_RDONLY | O_CLOEXEC), 0);
    if (delay == MAP_FAILED)
        err(1, "Cannot read %s", arguments[1]);

    int program = syscall(SYS_pidfd_open, getpid(), 0);
    int listener = park_fsyncs();
    if (program < 0 || listener < 0)
        err(1, "Cannot intercept fsync, which needs Linux 5.19 or later");

    pid_t child = fork();
    if (child < 0)
        err(1, "Cannot fork");
    if (child == 0) {
        release_fsyncs(listener, program, delay);
        return 0;
    }

    execvp(arguments[2], arguments + 2);
    err(1, "Cannot run %s", arguments[2]);
}
