using System.Runtime.CompilerServices;
using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>A create that is in flight. Await <see cref="Listed"/>, and then pass the response to <see cref="Finish"/>.</summary>
/// <param name="Tracker">The operations that track the parent as a temporary one, or null.</param>
internal readonly record struct SentCreate(
    Task<Reply<Create2Response>> Response, SiblingsCall? List, ZnodePath Parent, ZnodeOperations? Tracker,
    bool RefusesValuesInParents, QueueEntryCall? Entry = null)
{
    /// <summary>The listing's response arrives last, so awaiting it first needs only one thread wake-up. It never throws.</summary>
    public ConfiguredTaskAwaitable Listed => (List?.Task ?? Task.CompletedTask)
        .ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);

    /// <summary>Sends the listing that the response to an entry has omitted, for example because the queue is long. Await <see cref="Listed"/> again.</summary>
    public SentCreate Relist(CancellationToken cancellationToken)
    {
        if (Entry is not { LacksSiblings: true })
            return this;

        SiblingsCall list = new(Tracker!.Paths.ToServer(Parent), Parent);
        list.CancelWith(cancellationToken);
        Tracker.Loop.Send(list);
        return this with { List = list };
    }

    public CreateOutcome Finish(in Reply<Create2Response> reply)
    {
        if (Entry is null)
            Tracker?.Parents.ChildAnswered(Parent, reply.Error, Tracker.Loop.Time.Milliseconds);
        else if (Entry.Entered is { } entered)
            Tracker!.Parents.Entered(entered, RefusesValuesInParents, Tracker.Loop.Time.Milliseconds);
        if (RefusesValuesInParents)
            Tracker?.Parents.RefuseValues(Parent);

        // A failed listing is ignored: it is optional, and must not hide the result of the create.
        return List?.Task is { IsCompletedSuccessfully: true, Result: { Error: ErrorCode.Ok } listing }
            ? new(reply, listing.Body.ToChildren(Parent))
            : new(reply, Entry?.Siblings?.ToChildren(Parent));
    }
}
