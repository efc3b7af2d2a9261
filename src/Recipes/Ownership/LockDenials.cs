using System.Diagnostics.CodeAnalysis;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Degrades a client's health from a denied lock until a lock succeeds, or a minute passes without a denial. Thread-safe.</summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "The timer clears the problem and ends.")]
internal sealed class LockDenials
{
    private static readonly TimeSpan QuietPeriod = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private HealthProblem? _problem;
    private volatile ITimer? _timer;
    private long _count;

    /// <summary>Records a failed attempt. Timeouts, cancellations and lost connections are not denials.</summary>
    public void Failed(RecipeContext context, Exception failure)
    {
        if (CauseOf(failure) is not { } cause)
            return;

        lock (_gate)
        {
            // Omit the path, because a lock's name can contain a user's data and health endpoints are often public.
            (_problem ??= new(context.Client)).Report($"The servers rejected a lock: {cause}.");
            long denial = ++_count;
            _timer?.Dispose();
            _timer = context.Time.CreateTimer(_ => Expire(denial), null, QuietPeriod, Timeout.InfiniteTimeSpan);
        }
    }

    public void Clear()
    {
        if (_timer is null)
            return;

        lock (_gate)
        {
            _timer?.Dispose();
            _timer = null;
            _problem?.Clear();
        }
    }

    private static string? CauseOf(Exception failure) => (failure as CoordinationException)?.Code switch
    {
        ErrorCode.NoAuth => "access is denied. Check that the certificate or credentials belong to this application",
        ErrorCode.InvalidAcl => "its ACL is invalid. Check the client's credentials and DefaultAccess",
        ErrorCode.QuotaExceeded => "a quota is full. Delete znodes, or raise the quota",
        ErrorCode.NotReadOnly => "they accept no writes. Run 'coordination doctor' to find the cause",
        _ => null,
    };

    // A timer can fire although a later denial has just disposed it.
    private void Expire(long denial)
    {
        lock (_gate)
        {
            if (denial == _count)
                Clear();
        }
    }
}
