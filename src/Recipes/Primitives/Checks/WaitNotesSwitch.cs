using System.Text;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Inspection;

namespace Coordination.Recipes;

/// <summary>
/// Keeps one client's <see cref="WaitNotes"/> from costing a lock or a write. When a quota is nearly full or refuses a contender, or a size
/// limit does, the client stops adding notes, and removes them from its contenders, because those can have taken the space. Thread-safe.
/// </summary>
internal sealed class WaitNotesSwitch
{
    private const int MaxInFlight = 128;

    // A server closes the connection on a request above its jute.maxbuffer, which can be as small as 1 kB.
    private const int NeededBytes = 512;

    private readonly Lock _gate = new();
    private volatile Task? _removal;
    private volatile bool _wasUsed;
    private bool _hasProbed;

    /// <summary>Whether no notes are added or left. A refusal of an entry that begins now is not their fault.</summary>
    public bool IsOff => _removal is { IsCompleted: true };

    public WaitNotes NotesFor(LockCall call)
    {
        WaitNotes notes = _removal is null ? WaitNotes.Of(call) : default;
        if (notes != default)
            _wasUsed = true;
        return notes;
    }

    /// <summary>
    /// Checks the quota of the first contender that has notes. Otherwise only the writes that the notes displace would be refused, and those
    /// can be another client's. The task never fails.
    /// </summary>
    public Task CheckSpaceAsync(RecipeContext context, Contender contender, WaitNotes sent) =>
        sent == default || Interlocked.Exchange(ref _hasProbed, true) ? Task.CompletedTask : ProbeAsync(context, contender);

    /// <summary>Returns what a contender's znode should contain now.</summary>
    public ReadOnlyMemory<byte> DataOf(Contender contender) =>
        _removal is null ? contender.Data : Encoding.UTF8.GetBytes(WaitNotes.RemoveFrom(Encoding.UTF8.GetString(contender.Data.Span)));

    public bool MayHaveCaused(CoordinationException failure, WaitNotes sent) =>
        failure.Code == ErrorCode.QuotaExceeded ? _wasUsed : failure.Code == ErrorCode.BadArguments && sent != default;

    /// <summary>Returns a task that completes when the notes are removed, and never fails.</summary>
    public Task TurnOffAsync(RecipeContext context, ZnodePath path, CoordinationException? refusal)
    {
        lock (_gate)
            return _removal ??= RemoveAllAsync(context, path, refusal);
    }

    /// <summary>Tries to enlarge the znode in a transaction that cannot commit. An application may not read its own quota.</summary>
    private async Task ProbeAsync(RecipeContext context, Contender contender)
    {
        try
        {
            IZnodeTransaction probe = context.Client.BeginTransaction()
                .Set(contender.Path, new byte[contender.Data.Length + NeededBytes])
                .Check(contender.Path, int.MaxValue);
            if ((await probe.CommitAsync()).Error == ErrorCode.QuotaExceeded)
                await TurnOffAsync(context, contender.Path.Parent, refusal: null);
        }
        catch (Exception)
        {
            // A failure is no evidence of a full quota. The lock's own requests report an outage.
        }
    }

    private static async Task RemoveAllAsync(RecipeContext context, ZnodePath path, CoordinationException? refusal)
    {
        context.Logger.WaitNotesRefused(path, refusal);
        try
        {
            IReadOnlyList<ZnodePath> own = await context.Client.GetEphemeralsAsync();
            foreach (ZnodePath[] batch in own.Where(static znode => ContenderShape.Of(znode, stat: default) is not null).Chunk(MaxInFlight))
                await Task.WhenAll(batch.Select(contender => RemoveAsync(context.Client, contender)));
        }
        catch (Exception)
        {
            // The remaining notes go with their locks.
        }
    }

    private static async Task RemoveAsync(ICoordinationClient client, ZnodePath contender)
    {
        try
        {
            if (await client.TryGetAsync(contender) is not { } znode)
                return;

            // The version protects a release request that arrives meanwhile.
            string data = Encoding.UTF8.GetString(znode.Data.Span);
            if (WaitNotes.RemoveFrom(data) is var plain && plain.Length < data.Length && znode.Stat.EphemeralOwner == client.Session.Id)
                await client.TrySetAsync(contender, Encoding.UTF8.GetBytes(plain), znode.Stat.Version);
        }
        catch (Exception e) when (e is ZnodeNotFoundException or AccessDeniedException)
        {
            // The lock was released, or its znode may not be changed.
        }
    }
}
