using Coordination.Cli.Applications;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli.Znodes;

/// <summary>The ACL that governs a znode under inherited ACLs, and the server path of the znode that stores it.</summary>
internal sealed record GoverningAcl(ZnodePath Owner, IReadOnlyList<Acl> Entries)
{
    public static GoverningAcl None { get; } = new(ZnodePath.Root, Acl.Open);

    public IEnumerable<string> Readers => Entries.Where(static entry => entry.Permissions.HasFlag(Permissions.Read))
        .Select(static entry => $"{entry.Scheme}:{(entry.Scheme == "digest" ? entry.Id?.Split(':')[0] : entry.Id)}");

    public bool IsPublic => Readers.Contains("world:anyone", StringComparer.Ordinal);
}

/// <summary>Asks before a copy gives values new readers. A znode with the open ACL leaves its inherited protection behind when it is copied.</summary>
internal sealed class CopyExposure(Invocation call, ConnectionContext settings)
{
    /// <summary>The stored ACLs at the destination, by server path.</summary>
    private readonly Dictionary<ZnodePath, IReadOnlyList<Acl>> _acls = [];
    private bool? _isEnforced;

    public ZnodePath OnServer(ZnodePath path) => path.IsRoot ? call.ResolvePath(settings.ToServerPath(path)) : new(settings.ToServerPath(path));

    /// <summary>Sets the ACL that the copy will give to a znode.</summary>
    public void Plan(ZnodePath path, IReadOnlyList<Acl>? acl) => _acls[OnServer(path)] = acl ?? Acl.Open;

    public async Task<bool> IsEnforcedAsync(CancellationToken cancellationToken) =>
        _isEnforced ??= IsEnforced(await ServerFeature.ReadStatusAsync(call, cancellationToken));

    public async Task<GoverningAcl> FindAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        for (ZnodePath owner = OnServer(path); ; owner = owner.Parent)
        {
            if (!_acls.TryGetValue(owner, out IReadOnlyList<Acl>? acl))
                _acls[owner] = acl = await ReadAsync(owner, cancellationToken);
            if (!acl.SequenceEqual(Acl.Open) || owner.IsRoot)
                return new(owner, acl);
        }
    }

    /// <param name="values">The destination of each value that had the open ACL, and the ACL that it inherited at the source.</param>
    public async Task ConfirmAsync(IEnumerable<(ZnodePath Path, GoverningAcl Source)> values, bool isDryRun, CancellationToken cancellationToken)
    {
        foreach ((ZnodePath path, GoverningAcl source) in values.Where(static value => !value.Source.IsPublic))
        {
            GoverningAcl target = await FindAsync(path, cancellationToken);
            if (target.Owner != OnServer(path) && !await IsEnforcedAsync(cancellationToken))
                target = GoverningAcl.None;

            // A later grant on the same ancestor is meant to reach the value.
            bool isSameAncestor = target.Owner == source.Owner && !target.IsPublic;
            string[] added = [.. target.Readers.Except(source.Readers, StringComparer.Ordinal)];
            if (isSameAncestor || added.Length == 0)
                continue;

            string problem = $"{ZnodeOptions.Some(added)} could read {path}, whose original was protected by an inherited ACL.";
            if (isDryRun)
                call.Output.Warning(problem);
            else
                await call.ConfirmAsync($"{problem} Continue?", cancellationToken);
            return;
        }
    }

    private static bool IsEnforced(EnsembleStatus status) =>
        status.Servers.Any(static server => server.Problem is null) && ServerFeature.InheritedAcls.NotEnforcing(status).Length == 0;

    private async Task<IReadOnlyList<Acl>> ReadAsync(ZnodePath serverPath, CancellationToken cancellationToken)
    {
        try
        {
            CoordinationClient client = await call.Connection.ConnectWithoutChrootAsync(cancellationToken);
            return (await client.GetAclAsync(serverPath, cancellationToken)).Entries;
        }
        catch (CoordinationException e) when (e is ZnodeNotFoundException or AccessDeniedException)
        {
            return Acl.Open;
        }
    }
}
