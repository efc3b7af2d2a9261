using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// One create of a contender and its first listing. Disposing it frees its slot in the <see cref="EntryWindow"/>, and withdraws a caller
/// that has not arrived. The caller awaits the create itself, because one more suspended method would slow every free lock.
/// </summary>
/// <param name="data">The contender's data. It may be empty but not null, because Java clients fail on null data.</param>
/// <param name="waiter">The caller's entry in the client's local queue, or null for a semaphore's lease.</param>
internal readonly struct ContenderEntry(
    RecipeContext context, ContenderQueue queue, EntryWindow.Slot slot, ReadOnlyMemory<byte> data, LocalWaiter? waiter) : IDisposable
{
    // The options are immutable, and most of an application's locks use the same ones.
    private static volatile CreateOptions _latestOptions = new() { Kind = CreateKind.EphemeralSequential, CreateParents = true };

    /// <summary>Takes over a slot, and announces the caller to the client's other callers.</summary>
    /// <param name="maximumHoldTime">The limit that a request records with its work.</param>
    public static ContenderEntry Begin(
        RecipeContext context, ContenderQueue queue, EntryWindow.Slot slot, LockCall call, ContenderIdentity identity, TimeSpan? maximumHoldTime)
    {
        try
        {
            WorkMarker? work = identity.NamesWork ? LockScope.CurrentWork ?? WorkLabel.Current : null;
            ReadOnlyMemory<byte> data = identity.Data(call.Span.Activity, work, call.Limit.Length, maximumHoldTime);
            return new(context, queue, slot, queue.HasUnprefixedNames ? ContenderIdentity.Mark(data) : data, queue.Approach());
        }
        catch (Exception)
        {
            slot.Dispose();
            throw;
        }
    }

    /// <summary>Creates the contender's znode. If the lock may be free, the queue is listed in the same round trip.</summary>
    public ValueTask<Znode> CreateAsync(CancellationToken cancellationToken)
    {
        CreateOptions options = OptionsFor(queue, listsSiblings: waiter?.ListsOnEntry ?? true);
        ZnodePath unnumbered = queue.Path / (queue.NamePrefix + queue.Kind.BaseName);
        ValueTask<Znode> creating = queue.HasUnprefixedNames
            ? new(new UnprefixedContenders(context).CreateAsync(unnumbered, data, options, cancellationToken))
            : context.Client.CreateAsync(unnumbered, data, options, cancellationToken);
        slot.Sent();
        return creating;
    }

    /// <summary>Returns the new znode's contender, and the queue if it was listed.</summary>
    public QueueArrival Arrive(Znode znode, LockCall call)
    {
        bool numbered = ContenderName.TryGetSequence(znode.Path.Value, queue.Kind.BaseName, out int sequence);
        Contender contender = new(znode.Path, sequence, znode.Stat.Czxid, znode.Stat.EphemeralOwner, data) { Waiter = waiter, Ticket = call.Ticket };
        if (!numbered || sequence is < 0 or int.MaxValue)
        {
            queue.Abandon(contender);
            throw new SequenceExhaustedException(queue.Path);
        }

        if (sequence > ContenderName.SequenceWarning)
            context.Logger.SequenceRunsOut(queue.Path, sequence);
        call.QueuedAs(waiter);
        waiter?.Join(contender);
        return new(contender, znode.Siblings is { } siblings ? ViewOf(siblings, contender) : null);
    }

    public void Dispose()
    {
        if (waiter is { Contender: null })
            waiter.Leave();
        slot.Dispose();
    }

    private static CreateOptions OptionsFor(ContenderQueue queue, bool listsSiblings)
    {
        CreateOptions latest = _latestOptions;
        return latest.TemporaryParentsUnder == queue.TemporaryParentsUnder && latest.RefuseValuesInParents == queue.RefusesValuesInParents
            && latest.SurviveLostReply != queue.HasUnprefixedNames && latest.ListSiblings == listsSiblings
            ? latest
            : _latestOptions = latest with
            {
                TemporaryParentsUnder = queue.TemporaryParentsUnder,
                RefuseValuesInParents = queue.RefusesValuesInParents,
                SurviveLostReply = !queue.HasUnprefixedNames,
                ListSiblings = listsSiblings,
            };
    }

    private QueueView ViewOf(ZnodeChildren siblings, Contender contender)
    {
        // The listing of a free lock has only the contender, and needs no parsing.
        if (siblings.Names is not [var only] || !contender.Name.SequenceEqual(only))
            return queue.Observer.Read(siblings, contender, reader: null);

        waiter?.Queue.First = only;
        return new(new(IsPresent: true, Ahead: 0, Nearest: null), only, siblings.Stat.Pzxid, Unverified: []);
    }
}
