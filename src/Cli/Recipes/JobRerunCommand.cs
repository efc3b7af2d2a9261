using System.CommandLine;
using System.Globalization;
using Coordination.Recipes;

namespace Coordination.Cli.Recipes;

internal sealed class JobRerunCommand : CliCommand
{
    private const string Example = "2026-03-01T02:00:00Z";

    private readonly Argument<string> _name = new("name") { Description = "The name of the job." };
    private readonly Argument<string> _time = new("time") { Description = "The scheduled time of the occurrence, with Z or a UTC offset." };
    private readonly Option<string> _path;

    public JobRerunCommand(Option<string> path)
        : base("rerun", "Run a past occurrence again, with its scheduled time.", $"coordination jobs rerun report {Example}")
    {
        _path = path;
        Add(_name);
        Add(_time);
    }

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        DateTimeOffset time = ParseTime(call.Get(_time).Trim());
        ScheduledJobManager manager = await JobsCommand.ConnectAsync(call, _path, cancellationToken);
        ScheduledJobStatus job = await JobsCommand.FindAsync(manager, call.Get(_name), cancellationToken);
        try
        {
            job = await manager.RerunAsync(job.Name, time, cancellationToken);
        }
        catch (Exception e) when (e is ArgumentException or InvalidOperationException)
        {
            throw new CliException(e is ArgumentException ? ExitCodes.Usage : ExitCodes.Conflict, e.Message, e);
        }

        if (job.Instances == 0)
            call.Output.Warning(JobFormat.NoInstances);
        call.Output.Result(JobFormat.Json(job), $"Requested a run of {job.Name} for {Formats.Time(time)}.");
        return ExitCodes.Success;
    }

    /// <summary>Rejects an ambiguous time, because a wrong guess at its zone or at the order of day and month would run another occurrence.</summary>
    private static DateTimeOffset ParseTime(string text)
    {
        bool startsWithYear = text.Take(4).All(char.IsAsciiDigit);
        bool hasOffset = DateTime.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AdjustToUniversal, out DateTime time)
            && time.Kind == DateTimeKind.Utc;
        return startsWithYear && hasOffset
            ? new DateTimeOffset(time)
            : throw CliException.Usage($"'{text}' is not a time with a UTC offset. Write {Example} or '2026-03-01 03:00+01:00'.");
    }
}
