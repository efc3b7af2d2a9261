using System.Text.Json;
using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>The waiting runs of a job, and the details of its latest attempt. They are stored in their own znode.</summary>
internal sealed record JobAttempts(IReadOnlyList<WaitingRun> Pending, AttemptDetails? Current = null)
{
    public const int MaxPending = 100;

    public static JobAttempts None { get; } = new([]);

    /// <exception cref="InvalidDataException">The data is damaged.</exception>
    public static JobAttempts Parse(Znode znode)
    {
        try
        {
            JobAttempts? attempts = JsonSerializer.Deserialize(znode.Data.Span, JobJson.Default.JobAttempts);
            return attempts?.Pending.All(static run => run is not null) == true ? attempts : throw new JsonException();
        }
        catch (JsonException e)
        {
            throw new InvalidDataException(
                OneLine($"{znode.Path} is damaged. Delete the znode, which withdraws the job's waiting retries."), e);
        }
    }

    public byte[] ToBytes() => JsonSerializer.SerializeToUtf8Bytes(this, JobJson.Default.JobAttempts);

    /// <summary>Adds a run, in place of one that is waiting for the same occurrence.</summary>
    public JobAttempts With(WaitingRun run) => this with { Pending = [.. Without(run).Pending, run] };

    public JobAttempts Without(WaitingRun run) => this with { Pending = [.. Pending.Where(other => other.ScheduledTime != run.ScheduledTime)] };
}

/// <param name="RetryTime">When a retry is due, or null for a run that an operator requested.</param>
/// <param name="Failures">How many attempts at the occurrence have failed.</param>
internal sealed record WaitingRun(DateTimeOffset ScheduledTime, int Attempt, bool IsManual, DateTimeOffset? RetryTime = null, int Failures = 0);

/// <param name="FencingToken">Identifies the attempt.</param>
/// <param name="Failures">How many earlier attempts at the occurrence have failed.</param>
/// <param name="NextOccurrence">The first occurrence after the attempt's start.</param>
internal sealed record AttemptDetails(
    long FencingToken, DateTimeOffset ScheduledTime, int Failures = 0, DateTimeOffset? NextOccurrence = null, bool IsCanceled = false);
