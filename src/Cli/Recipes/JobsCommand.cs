using System.CommandLine;
using Coordination.Cli.Applications;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Recipes;

/// <summary>Lists the scheduled jobs, or shows one with its history, as <c>jobs [NAME]</c> or <c>jobs show [NAME]</c>.</summary>
internal sealed class JobsCommand : CliCommand
{
    private readonly Argument<string?> _name = new("name") { Description = "A job to show with its history.", Arity = ArgumentArity.ZeroOrOne };
    private readonly Option<string> _path;

    private JobsCommand(Option<string> path, string name, string description, params string[] examples)
        : base(name, description, examples)
    {
        _path = path;
        Add(_name);
    }

    public static JobsCommand CreateGroup()
    {
        var path = new Option<string>("--path")
        {
            Description = "The parent path of the jobs.",
            DefaultValueFactory = static _ => ScheduledJobOptions.DefaultBasePath,
            Recursive = true,
        };
        var show = new JobsCommand(path, "show", "List the jobs, or show one with its last ten attempts.", "coordination jobs show report");
        show.Aliases.Add("list");
        return new(path, "jobs", "Show and control scheduled jobs.", "coordination jobs", "coordination jobs trigger report")
        {
            path,
            show,
            new JobChangeCommand(path, "trigger", "Request one extra run, even if the job is paused.", "Requested a run of",
                static (jobs, name, token) => jobs.TriggerAsync(name, token)),
            new JobChangeCommand(path, "pause", "Skip a job's occurrences. A run in progress continues.", "Paused",
                static (jobs, name, token) => jobs.PauseAsync(name, token)),
            new JobChangeCommand(path, "resume", "Resume a paused job with its next occurrence.", "Resumed",
                static (jobs, name, token) => jobs.ResumeAsync(name, token)),
            new JobCancelCommand(path),
            new JobRerunCommand(path),
        };
    }

    public static async Task<ScheduledJobManager> ConnectAsync(Invocation call, Option<string> path, CancellationToken cancellationToken)
    {
        ZnodePath basePath = call.ResolvePath(call.Get(path)!);
        CoordinationClient client = await call.ConnectAsync(cancellationToken);

        // Without the base path, no command finds a job.
        await MissingPath.ReportAsync(call, basePath, cancellationToken);
        return new(client, basePath.Value);
    }

    /// <summary>Reads a job's status, and throws with an explanation if the name is invalid or unknown.</summary>
    public static async Task<ScheduledJobStatus> FindAsync(ScheduledJobManager jobs, string name, CancellationToken cancellationToken)
    {
        try
        {
            return await jobs.GetAsync(name, cancellationToken)
                ?? throw new CliException(ExitCodes.NotFound, $"There is no job '{name}' under {jobs.BasePath}. {JobFormat.LocationHint}");
        }
        catch (ArgumentException e)
        {
            throw CliException.Usage($"'{name}' is not a job name. Pass the name that 'coordination jobs' lists, without a path.", e);
        }
    }

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        ScheduledJobManager manager = await ConnectAsync(call, _path, cancellationToken);
        if (call.Get(_name) is { } name)
        {
            Show(call, await FindAsync(manager, name, cancellationToken));
            return ExitCodes.Success;
        }

        IReadOnlyList<ScheduledJobStatus> jobs = await manager.ListAsync(cancellationToken);
        foreach (string problem in jobs.Select(static job => job.Problem).OfType<string>())
            call.Output.Warning(problem);
        if (call.Json)
            call.Output.Json(jobs.Select(JobFormat.Json));
        else if (jobs.Count > 0)
            call.Output.Table(JobFormat.Headers, jobs.Select(JobFormat.Row));
        else
            call.Output.Note($"No jobs under {manager.BasePath}. {JobFormat.LocationHint}");

        ApplicationSurvey survey = await ApplicationSurvey.ReadAsync(await call.ConnectAsync(cancellationToken), cancellationToken);
        if (survey.Applications.Select(static application => application.Name).ToArray() is [_, ..] names)
            call.Output.Note($"Each application has its own jobs. To list them, pass --app with one of: {ZnodeOptions.Some(names)}.");
        return ExitCodes.Success;
    }

    private static void Show(Invocation call, ScheduledJobStatus job)
    {
        call.Output.Result(JobFormat.Json(job), JobFormat.Summary(job));
        if (call.Json || job.Runs.Count == 0)
            return;

        call.Output.Line();
        call.Output.Table(JobFormat.RunHeaders, job.Runs.Select(JobFormat.RunRow));
    }
}

internal sealed class JobChangeCommand : CliCommand
{
    private readonly Argument<string> _name = new("name") { Description = "The name of the job." };
    private readonly Option<string> _path;
    private readonly string _done;
    private readonly Func<ScheduledJobManager, string, CancellationToken, Task<ScheduledJobStatus>> _change;

    public JobChangeCommand(
        Option<string> path,
        string name,
        string description,
        string done,
        Func<ScheduledJobManager, string, CancellationToken, Task<ScheduledJobStatus>> change)
        : base(name, description, $"coordination jobs {name} report")
    {
        (_path, _done, _change) = (path, done, change);
        Add(_name);
    }

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        ScheduledJobManager manager = await JobsCommand.ConnectAsync(call, _path, cancellationToken);
        ScheduledJobStatus job = await JobsCommand.FindAsync(manager, call.Get(_name), cancellationToken);
        job = await _change(manager, job.Name, cancellationToken);
        if (job.Instances == 0)
            call.Output.Warning(JobFormat.NoInstances);
        call.Output.Result(JobFormat.Json(job), $"{_done} {job.Name}.");
        return ExitCodes.Success;
    }
}
