using Coordination.Cli.Applications;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Znodes;

/// <summary>Asks before a copy gives values new readers. A znode with the open ACL leaves its inherited protection behind when it is copied.</summary>
internal sealed class CopyExposure(Invocation call, ConnectionContext settings, AclTree acls)
{
    private bool? _isEnforced;

    public static async Task<CopyExposure> CreateAsync(Invocation call, CancellationToken cancellationToken) => new(
        call, await call.Connection.GetSettingsAsync(cancellationToken), new(await call.Connection.ConnectWithoutChrootAsync(cancellationToken)));

    public ZnodePath OnServer(ZnodePath path) => settings.OnServer(path);

    /// <summary>Sets the ACL that the copy will give to a znode.</summary>
    public void Plan(ZnodePath path, IReadOnlyList<Acl>? acl) => acls.Assume(OnServer(path), acl);

    public async Task<bool> IsEnforcedAsync(CancellationToken cancellationToken) =>
        _isEnforced ??= IsEnforced(await ServerFeature.ReadStatusAsync(call, cancellationToken));

    public Task<EffectiveAcl> FindAsync(ZnodePath path, CancellationToken cancellationToken) => acls.FindAsync(OnServer(path), cancellationToken);

    /// <param name="values">The destination of each value that had the open ACL, and the ACL that it inherited at the source.</param>
    public async Task ConfirmAsync(IEnumerable<(ZnodePath Path, EffectiveAcl Source)> values, bool isDryRun, CancellationToken cancellationToken)
    {
        (ZnodePath Path, EffectiveAcl Source)[] protectedValues = [.. values.Where(static value => !value.Source.IsPublic)];
        await acls.LoadAsync(protectedValues.Select(value => OnServer(value.Path)), cancellationToken);
        foreach ((ZnodePath path, EffectiveAcl source) in protectedValues)
        {
            EffectiveAcl target = await FindAsync(path, cancellationToken);
            if (target.Owner != OnServer(path) && !await IsEnforcedAsync(cancellationToken))
                target = EffectiveAcl.None;

            // A later grant on the same ancestor is meant to reach the value.
            bool isSameAncestor = target.Owner == source.Owner && !target.IsPublic;
            string[] added = [.. target.Readers.Except(source.Readers, StringComparer.Ordinal)];
            if (target.IsUnreadable)
                added = [$"The unknown readers of {target.Owner}"];
            if (isSameAncestor || added.Length == 0)
                continue;

            string problem = $"{ZnodeOptions.Some(added)} could read {path}, whose original was protected by another ACL.";
            if (isDryRun)
                call.Output.Warning(problem);
            else
                await call.ConfirmAsync($"{problem} Continue?", cancellationToken);
            return;
        }
    }

    private static bool IsEnforced(EnsembleStatus status) =>
        status.Servers.Any(static server => server.Problem is null) && ServerFeature.InheritedAcls.IsConfirmed(status);
}
