using Coordination.Cli.Znodes;
using Coordination.Client;
using Coordination.Protocol;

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
            if (ServerFeature.InheritedAcls.NotEnforcing(await ServerFeature.ReadStatusAsync(call, cancellationToken)) is not [_, ..] servers)
                return;

            call.Output.Warning(
                $"Every client can read and change {open}: it has the open ACL, and {string.Join(", ", servers)} does not report that it applies "
                + $"the ACL of {ancestor} to it. Protect it with 'coordination acl set', or set coordination.inheritAcls=true on Coordination servers.");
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
        HashSet<ZnodePath> protectedPaths = [];
        await foreach ((ZnodePath path, bool? isOpen) in ReadAll(paths.SelectMany(AncestorsOf).Distinct()).WithCancellation(cancellationToken))
        {
            if (isOpen == false)
                protectedPaths.Add(path);
        }

        IEnumerable<ZnodePath> candidates = paths.Where(path => AncestorsOf(path).Any(protectedPaths.Contains));
        await foreach ((ZnodePath path, bool? isOpen) in ReadAll(candidates).WithCancellation(cancellationToken))
        {
            if (isOpen == true)
                return (path, AncestorsOf(path).First(protectedPaths.Contains));
        }

        return null;

        IAsyncEnumerable<(ZnodePath, bool?)> ReadAll(IEnumerable<ZnodePath> all) =>
            SubtreeWalker.PipelineAsync(all, async path => (path, await IsOpenAsync(client, path, cancellationToken)));
    }

    private static IEnumerable<ZnodePath> AncestorsOf(ZnodePath path)
    {
        while (!path.IsRoot)
            yield return path = path.Parent;
    }

    private static async Task<bool?> IsOpenAsync(CoordinationClient client, ZnodePath path, CancellationToken cancellationToken)
    {
        try
        {
            return (await client.GetAclAsync(path, cancellationToken)).Entries.SequenceEqual(Acl.Open);
        }
        catch (AccessDeniedException)
        {
            return false;
        }
        catch (ZnodeNotFoundException)
        {
            return null;
        }
    }
}
