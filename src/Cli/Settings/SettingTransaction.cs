using System.Text;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli.Settings;

/// <summary>The one transaction that carries out a plan. It fails if a znode that the plan relies on has changed since it was read.</summary>
internal sealed class SettingTransaction
{
    /// <summary>The header of an operation, the length of its path, and its version or flags.</summary>
    private const int BytesPerOperation = 17;

    /// <summary>The ACL that allows everything to everyone.</summary>
    private const int BytesPerAcl = 27;

    private readonly CoordinationClient _client;
    private readonly SettingLayer _layer;
    private readonly List<Step> _steps = [];

    public SettingTransaction(CoordinationClient client, SettingPlan plan)
    {
        (_client, _layer) = (client, plan.Layer);
        Dictionary<ZnodePath, ReadOnlyMemory<byte>> desired = plan.Desired ?? [];
        ZnodePath[] deleted = [.. _layer.Znodes.Keys.Where(path => !desired.ContainsKey(path)).OrderDescending()];
        ZnodePath[] created = [.. desired.Keys.Where(path => !_layer.Znodes.ContainsKey(path)).Order()];

        // A transaction cannot check the children of a znode. Rewriting the parent lets other runs of the tool detect new and removed keys.
        HashSet<ZnodePath> parents = [.. deleted.Concat(created).Where(path => path != _layer.Root).Select(static path => path.Parent)];
        HashSet<ZnodePath> guarded = [.. plan.Guarded];
        foreach ((ZnodePath path, Znode znode) in _layer.Znodes)
        {
            if (!desired.TryGetValue(path, out ReadOnlyMemory<byte> data))
                continue;
            if (parents.Contains(path) || !data.Span.SequenceEqual(znode.Data.Span))
                _steps.Add(new(OpCode.SetData, path, data));
            else if (guarded.Contains(path))
                _steps.Add(new(OpCode.Check, path));
        }

        _steps.AddRange(deleted.Select(static path => new Step(OpCode.Delete, path)));
        _steps.AddRange(created.Select(path => new Step(OpCode.Create, path, desired[path])));
    }

    /// <summary>The size of the request without a chroot or longer ACLs. The client checks the exact size before it sends anything.</summary>
    public long MinimumSize => _steps.Sum(static step => (long)BytesPerOperation + Encoding.UTF8.GetByteCount(step.Path.Value) + step.Type switch
    {
        OpCode.Create => sizeof(int) + step.Data.Length + BytesPerAcl,
        OpCode.SetData => sizeof(int) + step.Data.Length,
        _ => 0,
    });

    public async Task CommitAsync(CancellationToken cancellationToken)
    {
        List<Step> steps = [.. _steps];
        if (!_layer.Znodes.ContainsKey(_layer.Root) && !_layer.Root.IsRoot)
        {
            for (ZnodePath path = _layer.Root.Parent; !path.IsRoot && await _client.ExistsAsync(path, cancellationToken) is null; path = path.Parent)
                steps.Insert(0, new(OpCode.Create, path));
        }

        IZnodeTransaction transaction = _client.BeginTransaction();
        Dictionary<ZnodePath, IReadOnlyList<Acl>?> acls = [];
        foreach ((OpCode type, ZnodePath path, ReadOnlyMemory<byte> data) in steps)
        {
            if (type == OpCode.Create && !path.IsRoot)
            {
                if (!acls.TryGetValue(path.Parent, out IReadOnlyList<Acl>? acl))
                    acls[path.Parent] = acl = await InheritedAclAsync(path.Parent, cancellationToken);
                acls[path] = acl;
                transaction.Create(path, data, new() { Acl = acl });
                continue;
            }

            // The root of a missing chroot is not in the layer. The client creates it.
            int version = _layer.Znodes.GetValueOrDefault(path)?.Stat.Version ?? 0;
            _ = type switch
            {
                OpCode.Check => transaction.Check(path, version),
                OpCode.Delete => transaction.Delete(path, version),
                _ => transaction.Set(path, data, version),
            };
        }

        TransactionOutcome outcome = await SendAsync(transaction, cancellationToken);
        if (!outcome.Committed)
            throw Failure(outcome.Error, steps[Math.Max(0, outcome.FailedIndex)].Path);
    }

    private static async Task<TransactionOutcome> SendAsync(IZnodeTransaction transaction, CancellationToken cancellationToken)
    {
        try
        {
            return await transaction.CommitAsync(cancellationToken);
        }
        catch (OutcomeUnknownException e)
        {
            throw new CliException(
                ExitCodes.CannotConnect,
                "The connection was lost before the server answered. Either all changes were applied or none; 'config get' shows which. "
                + "A server also closes the connection if the transaction exceeds its jute.maxbuffer.",
                e);
        }
    }

    private static CliException Failure(ErrorCode error, ZnodePath path) => error switch
    {
        ErrorCode.BadVersion or ErrorCode.NodeExists or ErrorCode.NoNode or ErrorCode.NotEmpty =>
            new(ExitCodes.Conflict, $"Another client changed {path} meanwhile. Nothing was changed. Review the keys and run the command again."),
        ErrorCode.NoAuth => new(ExitCodes.AccessDenied, $"You have no permission to change {path}. Nothing was changed."),
        _ => new(CliException.CodeOf(error), $"The server rejected the change to {path}: {error}. Nothing was changed."),
    };

    /// <summary>A new key gets the ACL of its section, so that it is readable by the same applications and by no others.</summary>
    /// <returns>Null for the client's default.</returns>
    private async Task<IReadOnlyList<Acl>?> InheritedAclAsync(ZnodePath parent, CancellationToken cancellationToken)
    {
        // The parent of a Spring Cloud context is still part of the configuration.
        if (!parent.IsAtOrBelow(_layer.Source.Root))
            return null;

        IReadOnlyList<Acl> entries;
        try
        {
            entries = (await _client.GetAclAsync(parent, cancellationToken)).Entries;
        }
        catch (ZnodeNotFoundException)
        {
            // It is a missing chroot, or it was just deleted and the transaction reports that.
            return null;
        }

        // The server hides password hashes from a client without the admin permission.
        return entries.Any(static entry => entry is { Scheme: "digest", Id: [.., ':', 'x'] })
            ? throw new CliException(
                ExitCodes.AccessDenied,
                $"New keys get the ACL of {parent}, but you need the admin permission to read its digest entries. Nothing was changed.")
            : entries;
    }

    private sealed record Step(OpCode Type, ZnodePath Path, ReadOnlyMemory<byte> Data = default);
}
