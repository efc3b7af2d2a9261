using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Applications;

/// <summary>Warns about a znode that looks protected by an ancestor's ACL, on a server where it is open to every client.</summary>
internal static class OpenZnodeWarning
{
    /// <summary>Checks znodes that a command has just written, and warns at most once. The paths are relative to the chroot.</summary>
    public static async Task WarnAsync(Invocation call, IEnumerable<ZnodePath> written, CancellationToken cancellationToken)
    {
        try
        {
            if (await FindAsync(call, written, cancellationToken) is not var (open, ancestor))
                return;

            EnsembleStatus status = await ServerFeature.ReadStatusAsync(call, cancellationToken);
            if (ServerFeature.InheritedAcls.NotEnforcing(status) is [_, ..] servers)
            {
                call.Output.Warning(
                    $"Every client can read and change {open}: it has the open ACL, and {string.Join(", ", servers)} does not report that it applies "
                    + $"the ACL of {ancestor} to it. Protect it with 'coordination acl set', or set coordination.inheritAcls=true on Coordination servers.");
            }
            else if (!ServerFeature.InheritedAcls.IsConfirmed(status))
            {
                call.Output.Warning($"Cannot check whether the ACL of {ancestor} protects {open}, because a server did not answer. Run 'coordination doctor'.");
            }
        }
        catch (Exception e) when (e is CoordinationException or CliException)
        {
            // The write has succeeded, so this must not fail the command.
            call.Output.Warning($"Cannot check whether an ACL protects the new znodes. {e.Message}");
        }
    }

    private static async Task<(ZnodePath Open, ZnodePath Ancestor)?> FindAsync(
        Invocation call, IEnumerable<ZnodePath> written, CancellationToken cancellationToken)
    {
        ConnectionContext settings = await call.Connection.GetSettingsAsync(cancellationToken);
        ZnodePath[] paths = [.. written.Select(path => call.ResolvePath(settings.ToServerPath(path)))];
        if (paths.Length == 0)
            return null;

        CoordinationClient client = await call.Connection.ConnectWithoutChrootAsync(cancellationToken);
        await client.SyncAsync(ZnodePath.Root, cancellationToken);
        var acls = new AclTree(client);
        await acls.LoadAsync(paths.Where(static path => !path.IsRoot).Select(static path => path.Parent), cancellationToken);
        List<(ZnodePath Path, ZnodePath Ancestor)> candidates = [];
        foreach (ZnodePath path in paths.Where(static path => !path.IsRoot))
        {
            if (await acls.FindAsync(path.Parent, cancellationToken) is { IsOpen: false } above)
                candidates.Add((path, above.Owner));
        }

        // The first candidate is usually open, so read their ACLs in groups.
        foreach ((ZnodePath Path, ZnodePath Ancestor)[] group in candidates.Chunk(256))
        {
            await acls.LoadAsync(group.Select(static candidate => candidate.Path), cancellationToken);
            foreach ((ZnodePath path, ZnodePath ancestor) in group)
            {
                if (await acls.GetStoredAsync(path, cancellationToken) is { } own && AclTree.IsOpen(own))
                    return (path, ancestor);
            }
        }

        return null;
    }
}
