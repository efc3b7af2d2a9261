using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

internal static class LockTimeout
{
    public static void Check(TimeSpan timeout)
    {
        if (timeout < TimeSpan.Zero && timeout != Timeout.InfiniteTimeSpan)
            throw new ArgumentOutOfRangeException(nameof(timeout), timeout, OneLine(TimeoutText.Invalid));
    }

    public static TimeSpan Left(TimeSpan timeout, TimeSpan elapsed) =>
        timeout == Timeout.InfiniteTimeSpan ? timeout : timeout > elapsed ? timeout - elapsed : TimeSpan.Zero;

    /// <summary>Runs an acquisition, and throws a <see cref="LockTimeoutException"/> if it returns null. A null timeout is infinite.</summary>
    public static async ValueTask<THandle> OrThrowAsync<THandle>(
        Func<TimeSpan, Task<THandle?>> attempt, string what, TimeSpan? timeout, LockTicket? ticket = null)
        where THandle : class
    {
        using (ticket)
        {
            TimeSpan wait = Of(timeout);
            await LeaveContext.Now();
            return await attempt(wait) ?? throw Passed(what, wait, ticket);
        }
    }

    /// <summary>Runs an acquisition that returns null after its timeout.</summary>
    public static async ValueTask<THandle?> OrNullAsync<THandle>(Func<TimeSpan, Task<THandle?>> attempt, TimeSpan timeout, LockTicket ticket)
        where THandle : class
    {
        using (ticket)
        {
            Check(timeout);
            await LeaveContext.Now();
            return await attempt(timeout);
        }
    }

    public static TimeSpan Of(TimeSpan? timeout)
    {
        TimeSpan wait = timeout ?? Timeout.InfiniteTimeSpan;
        Check(wait);
        return wait;
    }

    public static LockTimeoutException Passed(string what, TimeSpan timeout, LockTicket? ticket, string? name = null)
    {
        string cause = ticket?.Deadlock is { } deadlock
            ? $"{deadlock} See"
            : "Another caller holds it. Increase the timeout, or call InspectAsync to list the holders. If it stays taken, see";
        return new($"{TimeoutText.After(timeout)} waiting for {what}. {cause} 'A lock is stuck' in docs/recipes/locks.md.", name);
    }

    /// <summary>Formats a lock for an error message: its path, preceded by its name if the two differ.</summary>
    public static string Describe(string name, ZnodePath path) => name == path.Value ? name : $"'{name}' at {path}";
}
