using System.Collections.Concurrent;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Tests;

/// <summary>
/// The context of a <see cref="Scenario"/>: the client that the faults affect, an unaffected client for competitors and observers, and the
/// root path of the scenario's znodes.
/// </summary>
internal sealed class ScenarioContext(ICoordinationClient client, ICoordinationClient others, ZnodePath root)
{
    private readonly ConcurrentDictionary<long, bool> _ended = new();

    public ICoordinationClient Client => client;

    public ICoordinationClient Others => others;

    public ZnodePath Root => root;

    public Sections Sections { get; } = new();

    /// <summary>
    /// Marks a session that the test is about to expire. Its locks no longer count as held, even before its client notices the expiry.
    /// </summary>
    public void MarkExpiring(long session) => _ended[session] = true;

    /// <summary>Marks a guarded resource as used by the client under test, until disposal or the loss of the lock.</summary>
    public IDisposable Work(string thing, CancellationToken lost)
    {
        long session = client.Session.Id;
        return Sections.Enter(thing, "the client", () => !lost.IsCancellationRequested && !_ended.ContainsKey(session));
    }

    /// <summary>Marks a guarded resource as used by the competitor, until disposal or the loss of the lock.</summary>
    public IDisposable CompetitorWork(string thing, CancellationToken lost) =>
        Sections.Enter(thing, "the competitor", () => !lost.IsCancellationRequested);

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
