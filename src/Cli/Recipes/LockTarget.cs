using Coordination.Cli.Applications;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Recipes;

/// <summary>The znode that <c>lock</c> uses. Messages show its full path, because omitting the chroot selects a different lock.</summary>
internal sealed class LockTarget
{
    private const int MaxCandidates = 200;

    private static readonly TimeSpan CleanupTimeout = TimeSpan.FromSeconds(2);

    private readonly string _name;
    private readonly string _chroot;
    private readonly ZnodePath _basePath;

    private LockTarget(string name, string chroot, ZnodePath path, ZnodePath basePath)
    {
        _name = name;
        _chroot = chroot;
        _basePath = basePath;
        Path = path;
    }

    /// <summary>The lock's path, relative to the chroot.</summary>
    public ZnodePath Path { get; }

    /// <summary>Resolves the user's argument, which is a lock name or a path, to the lock's znode.</summary>
    public static async Task<LockTarget> ResolveAsync(Invocation call, string name, bool isPath, CancellationToken cancellationToken)
    {
        string servers = (await call.Connection.GetSettingsAsync(cancellationToken)).Server ?? "";
        string chroot = servers.IndexOf('/', StringComparison.Ordinal) is >= 0 and int slash ? servers[slash..].TrimEnd().TrimEnd('/') : "";
        try
        {
            return isPath ? OfPath(name, chroot, LockName.CheckSize(call.ResolvePath(name))) : OfName(call, name, chroot);
        }
        catch (ArgumentException e)
        {
            throw new CliException(ExitCodes.Usage, e.Message, e);
        }
    }

    /// <summary>
    /// Warns if the locks' base path does not exist and the user may have omitted an application or its chroot. A missing base path alone is
    /// normal, because the server deletes empty container znodes.
    /// </summary>
    /// <returns>Whether it warned.</returns>
    public async Task<bool> CheckBasePathAsync(Invocation call, ICoordinationClient client, CancellationToken cancellationToken)
    {
        try
        {
            if (await client.ExistsAsync(_basePath, cancellationToken) is null && await AdviseAsync(client, cancellationToken) is [_, ..] advice)
            {
                call.Output.Warning(
                    $"{_chroot}{_basePath} does not exist, so no application is using the lock {this}. {advice}"
                    + $"To silence this warning, run 'coordination create {_basePath}'.");
                return true;
            }
        }
        catch (AccessDeniedException)
        {
            // The znode exists but cannot be read. Creating a lock under it may still be permitted.
        }

        return false;
    }

    /// <summary>
    /// Deletes the containers that the lock created, without waiting for the server to do so. While the base path exists, the next run would
    /// not warn, and the <c>create</c> that the warning advises would fail.
    /// </summary>
    public async Task RemoveEmptyParentsAsync(ICoordinationClient client)
    {
        using var timeout = new CancellationTokenSource(CleanupTimeout);
        try
        {
            for (ZnodePath path = Path; !path.IsRoot && path.IsAtOrBelow(_basePath); path = path.Parent)
            {
                if (await client.ExistsAsync(path, timeout.Token) is { NumChildren: 0, DataLength: 0 })
                    await client.DeleteAsync(path, cancellationToken: timeout.Token);
            }
        }
        catch (Exception e) when (e is CoordinationException or OperationCanceledException)
        {
            // The command has run, so its exit code counts. The server deletes the containers once they are empty.
        }
    }

    public override string ToString() => _name == $"{_chroot}{Path}" ? $"'{_name}'" : $"'{_name}' at {_chroot}{Path}";

    // CheckBasePathAsync needs a parent that normally exists. Use the top-level one, because clients delete a lock's deeper parents when
    // they become empty.
    private static LockTarget OfPath(string name, string chroot, ZnodePath path) =>
        new(name, chroot, path, path.Value.IndexOf('/', 1) is > 0 and int end ? path.Value[..end] : "/");

    private static LockTarget OfName(Invocation call, string name, string chroot)
    {
        ZnodePath basePath = new LockOptions().BasePath;
        if (NameMapper.LeadingSlashViolation(basePath, name, "'lock --path'") is { } violation)
            throw CliException.Usage($"{violation} If you meant a znode path, add --path.");

        var target = new LockTarget(name, chroot, LockName.ToPath(basePath, name), basePath);
        if (LockName.HasExtraSlash(name))
            call.Output.Warning($"The extra '/' is part of the name, so the lock is {target}.");
        return target;
    }

    /// <returns>Sentences that each end with a space. The text is empty if nothing suggests that the lock belongs elsewhere.</returns>
    private async Task<string> AdviseAsync(ICoordinationClient client, CancellationToken cancellationToken)
    {
        IReadOnlyList<RegisteredApplication> applications = await MissingPath.ApplicationsBesideAsync(client, Path, cancellationToken);
        string advice = "";
        if (await FindChrootAsync(client, cancellationToken) is { } found && !applications.Any(application => application.Root == found))
        {
            advice = $"But {_chroot}{found}{_basePath} exists. "
                + $"If your application has the chroot {_chroot}{found}, pass '--server HOST:PORT{_chroot}{found}'. ";
        }

        return applications.Count == 0
            ? advice
            : $"{advice}Each registered application has its own locks. To take one, pass --app with one of: {MissingPath.NamesOf(applications)}. ";
    }

    /// <summary>
    /// Looks for the application's likely chroot: a znode in the top two levels that has the locks' base path under it. Checks a limited
    /// number of znodes, and returns null if none matches.
    /// </summary>
    private async Task<ZnodePath?> FindChrootAsync(ICoordinationClient client, CancellationToken cancellationToken)
    {
        ZnodePath[] level = [new("/")];
        for (int depth = 0; depth < 2; depth++)
        {
            level = [.. (await Task.WhenAll(level.Select(ChildrenAsync))).SelectMany(static children => children).Take(MaxCandidates)];
            ZnodeStat?[] bases = await Task.WhenAll(level.Select(path => StatAsync(new(path.Value + _basePath.Value))));
            if (Array.FindIndex(bases, static stat => stat is not null) is >= 0 and int index)
                return level[index];
        }

        return null;

        async Task<IEnumerable<ZnodePath>> ChildrenAsync(ZnodePath path)
        {
            try
            {
                return await StatAsync(path) is { NumChildren: > 0 and <= MaxCandidates }
                    ? (await client.GetChildrenAsync(path, cancellationToken)).Names.Order(StringComparer.Ordinal).Select(name => path / name)
                    : [];
            }
            catch (CoordinationException e) when (e.Code is ErrorCode.NoAuth or ErrorCode.NoNode)
            {
                return [];
            }
        }

        async Task<ZnodeStat?> StatAsync(ZnodePath path)
        {
            try
            {
                return await client.ExistsAsync(path, cancellationToken);
            }
            catch (AccessDeniedException)
            {
                return null;
            }
        }
    }
}
