using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Recipes;

/// <summary>The znode that <c>lock</c> uses. Messages give its path with the chroot, because a forgotten chroot selects another lock.</summary>
internal sealed class LockTarget
{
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

    /// <summary>Finds the znode of a lock's name, or of a path as the user typed it.</summary>
    public static async Task<LockTarget> ResolveAsync(Invocation call, string name, bool isPath, CancellationToken cancellationToken)
    {
        string servers = (await call.Connection.GetSettingsAsync(cancellationToken)).Server ?? "";
        string chroot = servers.IndexOf('/', StringComparison.Ordinal) is >= 0 and int slash ? servers[slash..].TrimEnd().TrimEnd('/') : "";
        if (isPath)
        {
            // Clients delete the empty parents of a lock, except for the first level.
            ZnodePath path = call.ResolvePath(name);
            return new(name, chroot, path, path.Value.IndexOf('/', 1) is > 0 and int end ? path.Value[..end] : "/");
        }

        ZnodePath basePath = new LockOptions().BasePath;
        var target = new LockTarget(name, chroot, LockName.ToPath(basePath, name), basePath);
        if (LockName.HasExtraSlash(name))
            call.Output.Warning($"The extra '/' is part of the name, so the lock is {target}. If it is a znode path, pass --path.");
        return target;
    }

    /// <summary>Warns if the base path is missing. Applications create it with their first lock, so they probably use another one.</summary>
    public async Task CheckBasePathAsync(Invocation call, ICoordinationClient client, CancellationToken cancellationToken)
    {
        try
        {
            if (await client.ExistsAsync(_basePath, cancellationToken) is not null)
                return;
        }
        catch (AccessDeniedException)
        {
            // The znode exists. Taking a lock under it may still be permitted.
            return;
        }

        call.Output.Warning(
            $"{_chroot}{_basePath} does not exist, so no application is using the lock {this}. If your application has a chroot, pass the "
            + "same one, as in '--server HOST:PORT/shop'. If it has another base path, use --path. "
            + $"To silence this warning, run 'coordination create {_basePath}'.");
    }

    public override string ToString() => _name == $"{_chroot}{Path}" ? $"'{_name}'" : $"'{_name}' at {_chroot}{Path}";
}
