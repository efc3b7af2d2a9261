using System.CommandLine;
using Coordination.Client;
using Coordination.Recipes;

namespace Coordination.Cli.Settings;

/// <summary>
/// The base class of the <c>config</c> commands that make a change. It reports the new revision number and, with <c>--wait</c>, whether the
/// running applications applied the change.
/// </summary>
internal abstract class ConfigWriteCommand : ConfigCommand
{
    private readonly Option<string> _message = new("--message", "-m") { Description = "A message for the history.", HelpName = "text" };
    private readonly Option<TimeSpan?> _wait = Formats.DurationOption(
        "--wait", "Wait this long for the running instances, and fail unless all of them apply the change.");

    private readonly Option<bool> _rollback = new("--rollback-if-rejected")
    {
        Description = "With --wait, undo the change if an instance rejects it.",
        Arity = ArgumentArity.Zero,
    };

    protected ConfigWriteCommand(string name, string description, params string[] examples)
        : base(name, description, examples)
    {
        AddAll(_message, _wait, _rollback);
        Validators.Add(result =>
        {
            if (result.GetResult(_rollback) is { Implicit: false } && result.GetResult(_wait) is null)
                result.AddError("--rollback-if-rejected needs --wait, such as --wait 10s.");
            if (result.GetResult(_message)?.Tokens is [{ Value.Length: > ConfigurationWriter.MaxMessageLength }])
                result.AddError($"--message can have at most {ConfigurationWriter.MaxMessageLength} characters.");
        });
    }

    /// <summary>Commits a plan, prints the changed keys and, if requested, waits for the application instances to apply them.</summary>
    protected async Task<int> CommitAsync(Invocation call, SettingStore store, ConfigurationPlan plan, CancellationToken cancellationToken)
    {
        await store.CheckSizeAsync(plan, cancellationToken);
        return await WriteAsync(call, store, message => store.Writer.CommitAsync(plan, message, cancellationToken), cancellationToken);
    }

    /// <summary>Makes a change, prints the changed keys and, if requested, waits for the application instances to apply them.</summary>
    protected async Task<int> WriteAsync(
        Invocation call, SettingStore store, Func<string?, Task<ConfigurationCommit>> write, CancellationToken cancellationToken)
    {
        ConfigurationRollout? rollout = null;
        string silence = RolloutText.NoInstances(store.Writer.Root.Value);
        try
        {
            rollout = await ConfigurationRollout.BeginAsync(store.Client, store.Source, timeProvider: null, cancellationToken);
        }
        catch (AccessDeniedException e)
        {
            silence = $"You have no permission to read the instances' reports at {e.Path}.";
        }

        ConfigurationCommit commit = await write(call.Get(_message));
        SettingKeys.Report(call.Output, commit.Changes);
        store.Warn(commit.Plan.Before.Warnings);
        Describe(call, store, commit, "Changed");
        if (call.Get(_wait) is not { } timeout)
        {
            if (rollout is not { InstanceCount: > 0 })
                call.Output.Note(silence);
            return ExitCodes.Success;
        }

        IReadOnlyList<ConfigurationInstance> instances = rollout is null ? [] : await WaitAsync(call, rollout, timeout, cancellationToken);
        if (instances.Count == 0)
            throw new CliException(ExitCodes.Timeout, $"{silence} The configuration is stored, but no instance has confirmed it.");
        return await CheckRolloutAsync(call, store, commit, instances, cancellationToken);
    }

    private static void Describe(Invocation call, SettingStore store, ConfigurationCommit commit, string verb)
    {
        if (commit.Warning is { } warning)
            store.Warn([warning]);
        string revision = commit.Revision is { } number ? $" in revision {number}" : "";
        call.Output.Note($"{verb} {Formats.Count(commit.Changes.Count, "key")} under {commit.Plan.Before.Root}{revision}.");
    }

    private static async Task<IReadOnlyList<ConfigurationInstance>> WaitAsync(
        Invocation call, ConfigurationRollout rollout, TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            using ProgressLine progress = call.Output.Progress("Waiting for the instances");

            // A .NET timer cannot wait for more than 49 days, so treat a very long timeout as infinite.
            return await rollout.WaitAsync(timeout.Days > 40 ? Timeout.InfiniteTimeSpan : timeout, cancellationToken);
        }
        catch (Exception e) when (e is CoordinationException or TimeoutException or InvalidDataException)
        {
            throw new CliException(ExitCodes.Timeout, $"The configuration is stored, but its rollout is unknown. {e.Message}", e);
        }
    }

    private async Task<int> CheckRolloutAsync(
        Invocation call, SettingStore store, ConfigurationCommit commit, IReadOnlyList<ConfigurationInstance> instances, CancellationToken cancellationToken)
    {
        foreach (ConfigurationInstance instance in instances.Where(static instance => instance.State != RolloutState.Applied))
            call.Output.Note(RolloutText.Describe(instance));

        string summary = RolloutText.Summarize(instances);
        if (instances.All(static instance => instance.State == RolloutState.Applied))
        {
            call.Output.Note(summary);
            return ExitCodes.Success;
        }

        if (!instances.Any(static instance => instance.State == RolloutState.Rejected))
            throw new CliException(ExitCodes.Timeout, $"{summary} The configuration is stored.");
        if (commit.Changes.Count == 0)
            throw new CliException(ExitCodes.CheckFailed, summary);
        if (!call.Get(_rollback))
        {
            string advice = commit.Revision is { } revision
                ? $" To undo it, run this with the same connection options: {(call.InShell ? "" : "coordination ")}config rollback {revision - 1} "
                    + ArgumentsOf(store.Source)
                : "";
            throw new CliException(ExitCodes.CheckFailed, $"{summary} The change is stored.{advice}");
        }

        try
        {
            Describe(call, store, await store.Writer.UndoAsync(commit, "Undo a change that an instance rejected", cancellationToken), "Restored");
        }
        catch (Exception e) when (e is CoordinationException or TimeoutException or InvalidDataException)
        {
            throw new CliException(CliException.CodeOf(e), $"{summary} The change is stored, and its rollback failed. {e.Message}", e);
        }

        throw new CliException(ExitCodes.CheckFailed, $"{summary} The change was rolled back.");
    }
}
