using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Recipes;

/// <summary>The znode that <c>lock</c> uses. Messages show its full path, because omitting the chroot selects a different lock.</summary>
internal sealed class LockTarget
{
    private readonly string _name;
    private readonly bool _isPath;
    private readonly ConnectionContext _settings;

    private LockTarget(string name, bool isPath, ConnectionContext settings, ZnodePath path) =>
        (_name, _isPath, _settings, Path) = (name, isPath, settings, path);

    /// <summary>The lock's path, relative to the chroot.</summary>
    public ZnodePath Path { get; }

    /// <summary>Resolves the user's argument, which is a lock name or a path, to the lock's znode.</summary>
    public static async Task<LockTarget> ResolveAsync(Invocation call, string name, bool isPath, CancellationToken cancellationToken)
    {
        ConnectionContext settings = await call.Connection.GetSettingsAsync(cancellationToken);
        try
        {
            var target = new LockTarget(name, isPath, settings, isPath ? LockName.CheckSize(call.ResolvePath(name)) : PathOf(name));
            if (!isPath && LockName.HasExtraSlash(name))
                call.Output.Warning($"The extra '/' is part of the name, so the lock is {target}.");
            return target;
        }
        catch (ArgumentException e)
        {
            throw new CliException(ExitCodes.Usage, e.Message, e);
        }
    }

    /// <summary>
    /// Refuses a name that may mean an application's lock, unless the connection has a chroot. A path is how the user insists, so it gets
    /// only a warning, and only if an application has the same one.
    /// </summary>
    public async Task CheckScopeAsync(Invocation call, CoordinationClient client, CancellationToken cancellationToken)
    {
        if (_settings.HasChroot)
            await CheckChrootAsync(call, client, cancellationToken);
        if (_settings.HasChroot || Path.IsRoot)
            return;

        ApplicationSurvey survey = await ApplicationSurvey.ReadAsync(client, cancellationToken);
        if (!_isPath && AdviceFor(survey) is { } applications)
            throw Refusal(applications);

        IEnumerable<ZnodePath> roots = survey.Applications.Select(static one => one.Root).Where(static root => !root.IsRoot);
        if (await new ChrootSearch(client).FindAsync(Path, roots, cancellationToken) is not { } chroot)
            return;

        string advice = survey.Applications.FirstOrDefault(one => one.Root == chroot) is { } owner
            ? $"The application '{owner.Name}' has its own {Path}. To take that lock, pass --app {owner.Name}."
            : $"{chroot}{Path} exists, and is a different lock. To take it, pass '--server HOST:PORT{chroot}'.";
        if (!_isPath)
            throw Refusal(advice);
        call.Output.Warning(advice);
    }

    public override string ToString() => _settings.ToServerPath(Path) is var full && full != _name ? $"'{_name}' at {full}" : $"'{_name}'";

    private static ZnodePath PathOf(string name)
    {
        ZnodePath basePath = new LockOptions().BasePath;
        if (NameMapper.LeadingSlashViolation(basePath, name, "'lock --path'") is not { } violation)
            return LockName.ToPath(basePath, name);

        // Without its slash, a listed path would be the name of another lock.
        throw CliException.Usage(name.Split($"{basePath}/", 2) is [_, var rest]
            ? $"For the lock that is listed at this path, use the name '{rest}' with the lock's --app or chroot, or '--path {name}' with neither. "
                + $"If it is no listed path: {violation}"
            : $"{violation} If you meant a znode path, add --path.");
    }

    private static string? AdviceFor(ApplicationSurvey survey) =>
        survey.Applications.Select(static one => one.Name).Concat(survey.Damaged.Select(static record => record.Name)).ToArray() is [_, ..] names
            ? $"Each registered application has its own locks. To take one, pass --app with one of: {ZnodeOptions.Some(names)}."
            : null;

    /// <summary>Refuses a path that repeats the chroot, and a missing chroot that may be a mistake for another. The lock would create it.</summary>
    private async Task CheckChrootAsync(Invocation call, CoordinationClient client, CancellationToken cancellationToken)
    {
        (ICoordinationClient outside, ZnodePath chroot) = client.WithoutChroot();
        if (_isPath && Path != chroot && Path.IsAtOrBelow(chroot) && await MissingChroot.IsMissingAsync(client, Path.Parent, cancellationToken))
        {
            throw CliException.Usage($"--path is relative to the chroot {chroot}, so the command did not run. Pass '--path {Path.Value[chroot.Value.Length..]}'. "
                + $"If you do mean {_settings.ToServerPath(Path)}, pass that path without a chroot or --app.");
        }

        if (await MissingChroot.IsMissingAsync(outside, chroot, cancellationToken)
            && await FindAlternativeAsync(call, outside, chroot, cancellationToken) is { } advice)
        {
            throw CliException.Usage($"The chroot {chroot} does not exist, so the command did not run. {advice} "
                + $"If the chroot is right, first run 'coordination create -p {chroot}' without it.");
        }
    }

    /// <summary>Describes what the user may have meant by a missing chroot. Returns null if nothing suggests a mistake.</summary>
    private async Task<string?> FindAlternativeAsync(Invocation call, ICoordinationClient outside, ZnodePath missing, CancellationToken cancellationToken)
    {
        if (AdviceFor(await ApplicationSurvey.ReadAsync(outside, cancellationToken)) is { } applications)
            return applications;

        ChrootSearch search = new(outside);
        if (!Path.IsRoot && await search.FindOtherAsync(missing, Path, cancellationToken) is { } other)
            return $"{ChrootSearch.Under(other, Path)} exists, and is a different lock. To take it, pass '--server HOST:PORT{other.Value.TrimEnd('/')}'.";

        if (search.IsCut)
        {
            call.Output.Warning("The search for this lock under other chroots skipped a part of the tree, because its limit is "
                + $"{Formats.Count(ChrootSearch.MaxZnodes, "znode")}. If {missing} is mistyped, the command can run beside the lock's holder.");
        }

        return null;
    }

    private CliException Refusal(string advice) => CliException.Usage(
        $"The lock '{_name}' is ambiguous, so the command did not run. {advice} For the lock outside all applications, replace the name with '--path {Path}'.");
}
