using System.CommandLine;
using Coordination.Cli.Znodes;
using Coordination.Protocol;
using Coordination.Server.Runtime.Backup;
using Coordination.Server.Storage;

namespace Coordination.Cli.Backups;

/// <summary>Restores a backup or a past state, into new data directories or as one subtree of a running ensemble.</summary>
internal sealed class RestoreCommand : CliCommand
{
    private readonly Argument<string> _source = new("source") { Description = "A backup file, or a server's dataDir or zoo.cfg." };
    private readonly Option<string> _logDirectory = Text("--log-dir", "dir", "The source's dataLogDir, if it has one.");
    private readonly Option<string> _to = Text(
        "--to", "zxid|time", "The point to restore, such as 0x20000004d, '2026-03-01 14:05:30' or '5m ago'. The default is the newest state.");

    private readonly Option<bool> _overwrite = new("--overwrite")
    {
        Description = "Move the existing data of a --data-dir aside, or replace existing znodes in a --subtree. Applications keep today's access.",
    };

    private readonly Option<string> _subtree = Text("--subtree", "path", "Put this subtree back into the running ensemble.");
    private readonly Option<string> _into = Text("--into", "path", "With --subtree: restore it under this path instead.");
    private readonly Option<bool> _dryRun = new("--dry-run") { Description = "With --subtree: only show what would change." };
    private readonly Option<bool> _restoreAcls =
        ZnodeOptions.Flag("--restore-acls", "With --subtree: also bring back the past access of applications and people.");

    private readonly Option<bool> _noCounters = SequenceCounters.CreateSkipOption();
    private readonly Option<string[]> _configurations = new("--config")
    {
        Description = "Build the dataDir and dataLogDir that this zoo.cfg names, for a new ensemble. Repeat it for each member.",
        HelpName = "file",
    };

    private readonly Option<string[]> _dataDirectories = new("--data-dir")
    {
        Description = "Build this data directory for a new ensemble. Repeat it for each member.",
        HelpName = "dir",
    };

    private readonly Option<string[]> _dataLogDirectories = new("--data-log-dir")
    {
        Description = "The dataLogDir of each --data-dir, in the same order.",
        HelpName = "dir",
    };

    private readonly Option<bool> _join = new("--join") { Description = "The source is the snapshot that a restore wrote for another member." };
    private readonly Option<string> _aboveToken = Text("--above-token", "token", "Make all new fencing tokens higher than this one.");
    private readonly Option<TimeSpan?> _hold =
        Formats.DurationOption("--hold", "The old ensemble's maxSessionTimeout, if it is longer than the new one's.");

    private readonly Option<bool> _skipCheck = new("--skip-running-check") { Description = "Restore even if the old ensemble is running." };

    public RestoreCommand()
        : base(
            "restore",
            "Restore a backup or a past state, as new data directories or as one subtree.",
            "coordination restore /var/lib/coordination --to '5m ago' --subtree /app/config",
            "coordination restore monday.snapshot --config /etc/coordination/zoo.cfg --overwrite")
    {
        Add(_source);
        foreach (Option option in (Option[])[_logDirectory, _to, _overwrite, _subtree, .. SubtreeOptions, .. TargetOptions, .. FullOptions])
            Add(option);
        AddYesOption();
    }

    public override string Remarks =>
        "--subtree only reads the source, so its server can keep running. --config and --data-dir start a new history: stop the old "
        + "ensemble first. A time without an offset is local time.";

    private Option[] SubtreeOptions => [_into, _dryRun, _restoreAcls, _noCounters];

    private Option[] TargetOptions => [_configurations, _dataDirectories];

    private Option[] FullOptions => [_dataLogDirectories, _join, _aboveToken, _hold, _skipCheck];

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        RestorePoint point = call.Get(_to) is { } to
            ? RestorePointText.Parse(to, TimeProvider.System.GetUtcNow(), RestorePointText.LocalZone(call.Terminal))
            : default;
        Option? target = Array.Find(TargetOptions, option => IsGiven(call, option));
        if (IsGiven(call, _subtree) == (target is not null))
        {
            throw CliException.Usage(
                "Pass either --subtree PATH to restore into a running ensemble, or --data-dir DIR or --config FILE to build a new one.");
        }

        if (call.Get(_subtree) is { } subtree)
        {
            Refuse(call, _subtree, FullOptions);
            ZnodePath from = call.ResolvePath(subtree);
            ZnodePath into = call.Get(_into) is { } other ? call.ResolvePath(other) : from;

            // Load the source first, because a busy server may be about to purge its files.
            PastState past = await FindSource(call).LoadAsync(call, point, cancellationToken);
            SubtreeRestore subtreeRestore = new(call, past, call.Get(_overwrite), call.Get(_dryRun))
            {
                SkipsCounters = call.Get(_noCounters),
                RestoresAcls = call.Get(_restoreAcls),
            };
            await subtreeRestore.RunAsync(from, into, cancellationToken);
            return ExitCodes.Success;
        }

        Refuse(call, target!, SubtreeOptions);
        if (target == _configurations)
            Refuse(call, _configurations, _dataDirectories, _dataLogDirectories);
        if (call.Get(_join))
        {
            Refuse(call, _join, _to, _logDirectory, _aboveToken, _hold);
            if (Directory.Exists(call.ResolveFile(call.Get(_source))))
                throw CliException.Usage("--join needs the snapshot file that the restore of the first member named, not a directory.");
        }

        FullRestore restore = new(call, FindSource(call), FindTargets(call))
        {
            Overwrite = call.Get(_overwrite),
            ChecksOldEnsemble = !call.Get(_skipCheck),
            Hold = call.Get(_hold) ?? TimeSpan.Zero,
            AboveToken = call.Get(_aboveToken) is not { } token ? 0
                : RestorePointText.ParseNumber(token) ?? throw CliException.Usage($"--above-token needs a fencing token or a zxid, but is '{token}'."),
        };
        await (call.Get(_join) ? restore.JoinAsync(cancellationToken) : restore.RestoreAsync(point, cancellationToken));
        return ExitCodes.Success;
    }

    private static Option<string> Text(string name, string helpName, string description) => new(name) { Description = description, HelpName = helpName };

    private static bool IsGiven(Invocation call, Option option) => call.Parsed.GetResult(option) is { Implicit: false };

    private static void Refuse(Invocation call, Option chosen, params Option[] others)
    {
        if (Array.Find(others, option => IsGiven(call, option)) is { } other)
            throw CliException.Usage($"{other.Name} cannot be combined with {chosen.Name}.");
    }

    /// <summary>Resolves a path and rejects an empty one, so that an unset shell variable does not select the working directory.</summary>
    private static string Resolve(Invocation call, string path) =>
        string.IsNullOrWhiteSpace(path) ? throw CliException.Usage("The name of a file or directory is empty.") : call.ResolveFile(path);

    private RestoreSource FindSource(Invocation call) =>
        RestoreSource.Find(Resolve(call, call.Get(_source)), call.Get(_logDirectory) is { } logs ? Resolve(call, logs) : null, call.ResolveFile);

    private StorageOptions[] FindTargets(Invocation call)
    {
        if (call.Get(_configurations) is [_, ..] files)
            return [.. files.Select(file => ConfiguredDirectories.Read(Resolve(call, file), call.ResolveFile))];

        string[] data = call.Get(_dataDirectories)!;
        string[] logs = call.Get(_dataLogDirectories) ?? [];
        return logs.Length == 0 || logs.Length == data.Length
            ? [.. data.Select((directory, i) => RestoreSource.StorageOf(Resolve(call, directory), logs.Length == 0 ? null : Resolve(call, logs[i])))]
            : throw CliException.Usage("Pass one --data-log-dir for each --data-dir, or none.");
    }
}
