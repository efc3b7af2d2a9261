using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Tests;

/// <summary>A transaction on a <see cref="FakeTree"/>. It checks every operation before it applies any.</summary>
internal sealed class FakeTransaction(FakeClient client, FakeTree tree) : IZnodeTransaction
{
    private const int AnyVersion = -1;

    private readonly List<(Func<ErrorCode> Validate, Action Write)> _operations = [];
    private readonly List<IFenced> _guards = [];
    private readonly HashSet<ZnodePath> _created = [];

    public IZnodeTransaction Check(ZnodePath path, int version) => Add(() => CheckVersion(path, version), static () => { });

    public IZnodeTransaction Create(ZnodePath path, ReadOnlyMemory<byte> data = default, CreateOptions? options = null)
    {
        bool bringsParent = _created.Contains(path.Parent) || options is { CreateParents: true } or { PersistentParents: true };
        _created.Add(path);
        return Add(
            () => !bringsParent && tree.Find(path.Parent) is null ? ErrorCode.NoNode
                : options is { Kind: CreateKind.PersistentSequential } || tree.Find(path) is null ? ErrorCode.Ok : ErrorCode.NodeExists,
            () => tree.Create(path, data, options ?? new(), client.Session.Id));
    }

    public IZnodeTransaction Set(ZnodePath path, ReadOnlyMemory<byte> data, int? expectedVersion = null) =>
        Add(() => CheckVersion(path, expectedVersion ?? AnyVersion), () => tree.Set(path, data, expectedVersion));

    public IZnodeTransaction Delete(ZnodePath path, int? expectedVersion = null) =>
        Add(() => CheckVersion(path, expectedVersion ?? AnyVersion), () => tree.Delete(path));

    public IZnodeTransaction GuardedBy(IFenced holder)
    {
        _guards.Add(holder);
        return Check(holder.HolderPath!.Value, AnyVersion);
    }

    public ValueTask<IReadOnlyList<MultiResult>> CommitAsync(CancellationToken cancellationToken = default) =>
        throw new NotSupportedException("The recipes call TryCommitAsync.");

    public async ValueTask<TransactionOutcome> TryCommitAsync(CancellationToken cancellationToken = default)
    {
        if (_guards.Exists(static g => g.HandleLostToken.IsCancellationRequested))
            throw new SessionLostException("The lock that guards the transaction is lost.");
        await client.StepAsync(client.Before, "multi", "/", cancellationToken);
        (int failed, ErrorCode error) = tree.AtOnce(Write);
        if (failed >= 0)
            return new(Committed: false, [.. _operations.Select((_, i) => new MultiResult(OpCode.Error, Error: ErrorAt(i, failed, error)))]);
        await client.StepAsync(client.After, "multi", "/", cancellationToken);
        return new(Committed: true, []);
    }

    private static ErrorCode ErrorAt(int index, int failed, ErrorCode error) =>
        index < failed ? ErrorCode.Ok : index == failed ? error : ErrorCode.RuntimeInconsistency;

    private FakeTransaction Add(Func<ErrorCode> inspect, Action write)
    {
        _operations.Add((inspect, write));
        return this;
    }

    private ErrorCode CheckVersion(ZnodePath path, int version) => tree.Find(path) switch
    {
        null => ErrorCode.NoNode,
        { } znode when version != AnyVersion && version != znode.Stat.Version => ErrorCode.BadVersion,
        _ => ErrorCode.Ok,
    };

    /// <summary>Applies the operations. Returns the index and error of the first failure, or -1 on success.</summary>
    private (int Failed, ErrorCode Error) Write()
    {
        for (int i = 0; i < _operations.Count; i++)
        {
            if (_operations[i].Validate() is not ErrorCode.Ok and var error)
                return (i, error);
        }

        _operations.ForEach(static operation => operation.Write());
        return (-1, ErrorCode.Ok);
    }
}
