using System.Collections.Concurrent;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Tests;

/// <summary>The context of a <see cref="Scenario"/>: one client that the faults affect, and one that they do not.</summary>
/// <param name="client">The client that the faults affect.</param>
/// <param name="others">The client for competitors and observers.</param>
/// <param name="root">The root path of the scenario's znodes.</param>
internal sealed class Stage(ICoordinationClient client, ICoordinationClient others, ZnodePath root)
{
    private readonly ConcurrentDictionary<long, bool> _ended = new();

    public ICoordinationClient Client => client;

    public ICoordinationClient Others => others;

    public ZnodePath Root => root;

    public Sections Sections { get; } = new();

    /// <summary>
    /// Marks a session that the test is about to expire. Its locks no longer count as held, although its client notices only later.
    /// </summary>
    public void Bury(long session) => _ended[session] = true;

    /// <summary>Records that the client under test starts to work on a resource.</summary>
    /// <param name="thing">The resource's name.</param>
    /// <param name="lost">Cancelled when the lock on the resource is lost.</param>
    /// <returns>To be disposed when the work is done.</returns>
    public IDisposable Work(string thing, CancellationToken lost)
    {
        long session = client.Session.Id;
        return Sections.Enter(thing, "the client", () => !lost.IsCancellationRequested && !_ended.ContainsKey(session));
    }

    /// <summary>Records that the other client starts to work on a resource.</summary>
    /// <param name="thing">The resource's name.</param>
    /// <param name="lost">Cancelled when the lock on the resource is lost.</param>
    /// <returns>To be disposed when the work is done.</returns>
    public IDisposable CompetitorWork(string thing, CancellationToken lost) =>
        Sections.Enter(thing, "the rival", () => !lost.IsCancellationRequested);

    /// <summary>Runs a write whose outcome may be unknown, and returns whether it is known to have completed.</summary>
    public static async Task<bool> IsSureAsync(Func<Task> write)
    {
        try
        {
            await write();
            return true;
        }
        catch (Exception e) when (e is OutcomeUnknownException or OperationCanceledException)
        {
            return false;
        }
    }
}
