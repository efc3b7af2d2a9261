using System.Text.Json;
using System.Text.Json.Serialization;
using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>The stored state of a job, as JSON. Every write is a compare-and-set on the znode's version.</summary>
/// <param name="Version">The format version. An instance never changes a record in another format.</param>
/// <param name="Schedule">The schedule in effect.</param>
/// <param name="Runs">The latest attempts, newest first. Only the first can be running.</param>
/// <param name="TimeZone">The time zone of the schedule.</param>
/// <param name="Next">The next occurrence, or null if the job is paused or has yet to be scheduled.</param>
internal sealed record JobRecord(
    int Version, string Schedule, IReadOnlyList<ScheduledJobRun> Runs, string? TimeZone = null, DateTimeOffset? Next = null)
{
    public const int CurrentVersion = 1;
    public const string Canceled = "The run was canceled on request.";

    private const int MaxRuns = 10;
    private const int MaxTextLength = 300;

    /// <summary>
    /// The scheduled time of the last started or skipped run. It never decreases, even if the servers' clock is set back.
    /// </summary>
    public DateTimeOffset? Last { get; init; }

    public bool Paused { get; init; }

    /// <summary>Whether a manual run is waiting.</summary>
    public bool Triggered { get; init; }

    /// <summary>How many attempts at the most recent scheduled run ended because their instance crashed or lost the job's lock.</summary>
    public int Losses { get; init; }

    /// <summary>The last failure before the latest attempt.</summary>
    public ScheduledJobRun? EarlierFailure { get; init; }

    [JsonIgnore]
    public ScheduledJobRun? LastFailure =>
        Runs.FirstOrDefault(static run => run.Outcome is ScheduledJobOutcome.Failed or ScheduledJobOutcome.Abandoned) ?? EarlierFailure;

    /// <summary>The content of the znode <c>attempts</c>. A missing znode counts as empty.</summary>
    [JsonIgnore]
    public JobAttempts Attempts { get; init; } = JobAttempts.None;

    /// <summary>The details of the latest attempt, or null if none are stored.</summary>
    [JsonIgnore]
    public AttemptDetails? Details => Runs is [var run, ..] && Attempts.Current?.FencingToken == run.FencingToken ? Attempts.Current : null;

    /// <summary>The latest attempt, if it is running or must be repeated.</summary>
    [JsonIgnore]
    public ScheduledJobRun? Unfinished =>
        Runs is [{ Outcome: ScheduledJobOutcome.Running or ScheduledJobOutcome.Lost or ScheduledJobOutcome.Interrupted } run, ..] ? run : null;

    /// <exception cref="InvalidDataException">The data is not a record in the current format.</exception>
    public static JobRecord Parse(Znode znode, Znode? attempts = null)
    {
        JsonException? cause = null;
        try
        {
            if (JsonSerializer.Deserialize(znode.Data.Span, JobJson.Default.JobRecord) is { Version: CurrentVersion } record
                && record.Runs.All(static run => run is not null))
            {
                return record with { Runs = [.. record.Runs.Select(FromStored)], Attempts = attempts is null ? JobAttempts.None : JobAttempts.Parse(attempts) };
            }
        }
        catch (JsonException e)
        {
            cause = e;
        }

        throw new InvalidDataException(
            OneLine($"{znode.Path} is not a job record of format {CurrentVersion}. If a newer release wrote it, upgrade. "
                + "Otherwise, delete the znode to reset the job."),
            cause);
    }

    /// <summary>Shortens text from the application, so that the record stays small.</summary>
    public static string Clip(string text) =>
        text.Length <= MaxTextLength ? text : text[..(MaxTextLength - (char.IsLowSurrogate(text[MaxTextLength]) ? 1 : 0))] + "…";

    /// <summary>Returns the latest attempt that shows whether the job works.</summary>
    public static ScheduledJobRun? LastResultOf(IEnumerable<ScheduledJobRun> runs) =>
        runs.FirstOrDefault(static run => run.Outcome is ScheduledJobOutcome.Succeeded or ScheduledJobOutcome.Failed or ScheduledJobOutcome.Abandoned);

    public byte[] ToBytes() => JsonSerializer.SerializeToUtf8Bytes(this with { Runs = [.. Runs.Select(ToStored)] }, JobJson.Default.JobRecord);

    public ScheduledJobRun? RunOf(long fencingToken) =>
        Runs is [{ Outcome: ScheduledJobOutcome.Running } run, ..] && run.FencingToken == fencingToken ? run : null;

    public JobRecord WithNewRun(ScheduledJobRun run) =>
        this with { Runs = [run, .. Runs.Take(MaxRuns - 1)], Losses = run.Attempt == 1 ? 0 : Losses, EarlierFailure = LastFailure };

    public JobRecord WithEndedRun(ScheduledJobRun run) => this with { Runs = [run, .. Runs.Skip(1)] };

    public JobRecord WithCanceledRun(ScheduledJobRun run) => WithEndedRun(AsCanceled(run));

    /// <summary>The stored format has no such outcome: a canceled attempt is a failure with a fixed text.</summary>
    private static ScheduledJobRun ToStored(ScheduledJobRun run) =>
        run.Outcome == ScheduledJobOutcome.Canceled ? run with { Outcome = ScheduledJobOutcome.Failed, Error = Canceled } : run;

    private static ScheduledJobRun FromStored(ScheduledJobRun run) =>
        run is { Outcome: ScheduledJobOutcome.Failed, Error: Canceled } ? AsCanceled(run) : run;

    private static ScheduledJobRun AsCanceled(ScheduledJobRun run) => run with { Outcome = ScheduledJobOutcome.Canceled, Error = null };
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    UseStringEnumConverter = true,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(JobRecord))]
[JsonSerializable(typeof(JobAttempts))]
internal sealed partial class JobJson : JsonSerializerContext;
