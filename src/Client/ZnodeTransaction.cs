using Coordination.Protocol;

namespace Coordination.Client;

internal sealed class ZnodeTransaction(CoordinationClient client) : IZnodeTransaction
{
    // Limits the retries after creating the chroot: a transaction that deletes the root and then uses it would fail every time.
    private const int MaxRounds = 3;

    private readonly List<(MultiOperation Operation, ZnodePath Path, bool IsCreate)> _operations = [];

    // The guards, by the index of their check.
    private readonly Dictionary<int, IFenced> _guards = [];
    private bool _committed;

    /// <inheritdoc/>
    public IZnodeTransaction Check(ZnodePath path, int version) => Add(path, new(OpCode.Check, "", Version: version));

    /// <inheritdoc/>
    public IZnodeTransaction Create(ZnodePath path, ReadOnlyMemory<byte> data = default, CreateOptions? options = null)
    {
        options ??= new();
        if (options.CreateParents || options.PersistentParents || options.SurviveLostReply || options.ListSiblings
            || options.TemporaryParentsUnder is not null)
        {
            throw new ArgumentException(
                "A transaction does not support CreateParents, PersistentParents, TemporaryParentsUnder, SurviveLostReply or ListSiblings. "
                + "Create missing parents before the transaction, or as earlier operations in it.",
                nameof(options));
        }

        OpCode type = options.TimeToLive is not null ? OpCode.CreateTtl
            : options.Kind == CreateKind.Container ? OpCode.CreateContainer
            : OpCode.Create2;
        return Add(path, isCreate: true, operation: new(
            type,
            "",
            data.ToArray(),
            options.Acl,
            Requests.ModeOf(options),
            TimeToLive: (long?)options.TimeToLive?.TotalMilliseconds ?? -1));
    }

    /// <inheritdoc/>
    public IZnodeTransaction Set(ZnodePath path, ReadOnlyMemory<byte> data, int? expectedVersion = null) =>
        Add(path, new(OpCode.SetData, "", data.ToArray(), Version: expectedVersion ?? -1));

    /// <inheritdoc/>
    public IZnodeTransaction Delete(ZnodePath path, int? expectedVersion = null) =>
        Add(path, new(OpCode.Delete, "", Version: expectedVersion ?? -1));

    /// <inheritdoc/>
    public IZnodeTransaction GuardedBy(IFenced holder)
    {
        ArgumentNullException.ThrowIfNull(holder);
        if (holder.HolderPath is not { } path)
            throw new ArgumentException("This handle cannot guard a transaction because its HolderPath is null.", nameof(holder));

        // Accept any version, because other clients may change the holder's data, for example to request a release.
        Check(path, -1);
        _guards.Add(_operations.Count - 1, holder);
        return this;
    }

    /// <inheritdoc/>
    public async ValueTask<IReadOnlyList<MultiResult>> CommitAsync(CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        TransactionOutcome outcome = await TryCommitAsync(cancellationToken);
        return outcome.Committed ? outcome.Results : throw FailureOf(outcome);
    }

    /// <inheritdoc/>
    public async ValueTask<TransactionOutcome> TryCommitAsync(CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        if (_committed)
            throw new InvalidOperationException("A transaction can be committed only once. Begin a new transaction.");
        _committed = true;
        return await client.CallAsync(
            static (parts, transaction, token) => transaction.TryCommitAsync(parts.Operations, token), this, cancellationToken);
    }

    private async ValueTask<TransactionOutcome> TryCommitAsync(ZnodeOperations operations, CancellationToken cancellationToken)
    {
        // Create a missing chroot first, so that a create of the root always fails with NodeExists.
        PathMap paths = operations.Paths;
        if (_operations.Exists(entry => entry.IsCreate && paths.IsChroot(entry.Path)))
            await ChrootCreator.EnsureAsync(operations, cancellationToken);

        for (int round = 1; ; round++)
        {
            TransactionOutcome outcome = await SendAsync(operations, cancellationToken);
            if (outcome.Error != ErrorCode.NoNode || round == MaxRounds)
                return outcome;

            (_, ZnodePath path, bool isCreate) = _operations[outcome.FailedIndex];
            if (!paths.IsChroot(path) && !(isCreate && paths.IsChildOfChroot(path)))
                return outcome;

            // The transaction failed because the chroot is missing. It had no effect, so it is safe to send again.
            await ChrootCreator.EnsureAsync(operations, cancellationToken);
        }
    }

    private async ValueTask<TransactionOutcome> SendAsync(ZnodeOperations operations, CancellationToken cancellationToken)
    {
        foreach (IFenced guard in _guards.Values)
        {
            if (guard.HandleLostToken.IsCancellationRequested || guard.SafeFor <= TimeSpan.Zero)
                throw new SessionLostException(
                    $"The transaction was not sent because ownership of {guard.HolderPath} is lost or has exceeded its maximum hold time.",
                    guard.HolderPath);
        }

        MultiOperation[] request =
        [
            .. _operations.Select(entry => entry.Operation with
            {
                Path = operations.Paths.ToServer(entry.Path),
                Acl = entry.IsCreate ? operations.Access.For(entry.Path, entry.Operation.Acl) : null,
            }),
        ];
        MultiResponse response = await operations.MultiAsync(new(request), cancellationToken);
        MultiResult[] results =
        [
            .. response.Results.Select(result => result.Path is null
                ? result
                : result with { Path = operations.Paths.FromServer(result.Path).Value }),
        ];
        return new(Array.TrueForAll(results, result => result.Type != OpCode.Error), results);
    }

    private CoordinationException FailureOf(TransactionOutcome outcome)
    {
        if (outcome.FailedIndex < 0)
            return ServerErrors.Of(ErrorCode.RuntimeInconsistency, "transaction", ZnodePath.Root);

        (_, ZnodePath path, bool isCreate) = _operations[outcome.FailedIndex];
        return outcome.Error switch
        {
            ErrorCode.NoNode when _guards.ContainsKey(outcome.FailedIndex) =>
                new SessionLostException($"The transaction was not applied because ownership of {path} is lost.", path),
            ErrorCode.NoNode when isCreate && !path.IsRoot => new ZnodeNotFoundException(
                path, $"Cannot create {path} because its parent {Shorten(path.Parent.Value)} does not exist. Create the parent first."),
            _ => ServerErrors.Of(outcome.Error, "transaction", path),
        };
    }

    private ZnodeTransaction Add(ZnodePath path, MultiOperation operation, bool isCreate = false)
    {
        if (_committed)
            throw new InvalidOperationException("Cannot add an operation after the commit. Begin a new transaction.");
        _operations.Add((operation, path, isCreate));
        return this;
    }
}
