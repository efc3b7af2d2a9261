using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>One caller's way into a <see cref="ContenderQueue"/>. Disposing it withdraws a caller that has not arrived.</summary>
/// <param name="waiter">The caller's entry in the client's local queue, or null for a semaphore's lease.</param>
internal readonly struct QueueEntrance(RecipeContext context, ContenderQueue queue, ReadOnlyMemory<byte> data, LocalWaiter? waiter) : IDisposable
{
    /// <summary>Creates the contender's znode. If the lock may be free, the queue is listed in the same round trip.</summary>
    public ValueTask<Znode> CreateAsync(CancellationToken cancellationToken)
    {
        CreateOptions options = new()
        {
            Kind = CreateKind.EphemeralSequential,
            CreateParents = true,
            TemporaryParentsUnder = queue.TemporaryParentsUnder,
            RefuseValuesInParents = queue.RefusesValuesInParents,
            SurviveLostReply = !queue.HasUnprefixedNames,
            ListSiblings = waiter?.ListsOnEntry ?? true,
        };
        ZnodePath unnumbered = queue.Path / (queue.NamePrefix + queue.Kind.BaseName);
        return queue.HasUnprefixedNames
            ? new(new UnprefixedContenders(context).CreateAsync(unnumbered, data, options, cancellationToken))
            : context.Client.CreateAsync(unnumbered, data, options, cancellationToken);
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
        return new(contender, znode.Siblings is { } siblings ? queue.Observer.Read(siblings, contender, reader: null) : null);
    }

    public void Dispose()
    {
        if (waiter is { Contender: null })
            waiter.Leave();
    }
}
