using System.CommandLine;
using System.Diagnostics;
using Coordination.Recipes;

namespace Coordination.Cli.Recipes;

/// <summary>Cancels a run and waits for its end, because a job can ignore its token.</summary>
internal sealed class JobCancelCommand : CliCommand
{
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly Argument<string> _name = new("name") { Description = "The name of the job." };
    private readonly Option<TimeSpan?> _timeout = Formats.DurationOption("--timeout", "How long to wait for the run to end. The default is 30s.");
    private readonly Option<string> _path;

    public JobCancelCommand(Option<string> path)
        : base("cancel", "Cancel the run in progress, or else the runs that are waiting.", "coordination jobs cancel report")
    {
        _path = path;
        Add(_name);
        Add(_timeout);
    }

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        ScheduledJobManager manager = await JobsCommand.ConnectAsync(call, _path, cancellationToken);
        ScheduledJobStatus job = await JobsCommand.FindAsync(manager, call.Get(_name), cancellationToken);
        try
        {
            job = await manager.CancelAsync(job.Name, cancellationToken);
        }
        catch (InvalidOperationException e)
        {
            throw new CliException(ExitCodes.Conflict, e.Message, e);
        }

        long? attempt = job.IsCancellationRequested ? job.Runs[0].FencingToken : null;
        long start = Stopwatch.GetTimestamp();
        while (job.IsCancellationRequested)
        {
            if (Stopwatch.GetElapsedTime(start) >= (call.Get(_timeout) ?? DefaultTimeout))
            {
                throw new CliException(ExitCodes.Timeout,
                    $"{job.Name} was asked to stop, but still runs on {job.Runs[0].Instance}. If the job ignores its token, restart that instance.");
            }

            await Task.Delay(PollInterval, cancellationToken);
            job = await JobsCommand.FindAsync(manager, job.Name, cancellationToken);
        }

        if (job.Runs.Any(run => run.FencingToken == attempt && run.Outcome == ScheduledJobOutcome.Succeeded))
            throw new CliException(ExitCodes.Conflict, $"The run of {job.Name} succeeded before it could be canceled.");

        call.Output.Result(JobFormat.Json(job), $"Canceled {job.Name}.");
        return ExitCodes.Success;
    }
}
