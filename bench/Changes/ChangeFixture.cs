using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Threading.Channels;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Bench.Changes;

internal enum ChangeKind
{
    /// <summary>Deletes the oldest of <see cref="ChangeFixture.Members"/> and creates a new one.</summary>
    Replace,

    /// <summary>Sets one of <see cref="ChangeFixture.Keys"/> to the number of changes so far.</summary>
    Set,
}

/// <summary>The bytes allocated for a batch of changes, and the time from the first write until the reader saw the last change.</summary>
internal readonly record struct ChangeCost(long Bytes, TimeSpan Time);

/// <summary>A set of znodes of one size, with a writing client and a reading client.</summary>
internal sealed class ChangeFixture : IAsyncDisposable
{
    private const int ChangesPerTransaction = 50;
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);

    private static readonly byte[] Instance =
        """{"name":"members","id":"id","address":"127.0.0.1","port":80,"registrationTimeUTC":0,"serviceType":"DYNAMIC"}"""u8.ToArray();

    private readonly ChangeKind _kind;
    private readonly CoordinationClient _writer;
    private readonly Channel<bool> _progressed = Channel.CreateBounded<bool>(1);
    private IDisposable? _subscription;
    private int _seen = int.MinValue;

    public ChangeFixture(string server, ChangeKind kind, int size)
    {
        (Server, _kind, Size) = (server, kind, size);
        _writer = CoordinationClient.Create(server);
        Reader = CoordinationClient.Create(server);
        Root = $"/changes/{Guid.NewGuid():N}";
        Members = Root / "members";
        Keys = [.. Enumerable.Range(1, size - 1).Select(i => Root / "Shop/Items" / Name(i)), Root / "Shop/Prices/Vat"];
    }

    public string Server { get; }

    public int Size { get; }

    /// <summary>The number of changes written so far.</summary>
    public int Written { get; private set; }

    public CoordinationClient Reader { get; }

    public ZnodePath Root { get; }

    /// <summary>The parent of znodes that are both service instances and group members.</summary>
    public ZnodePath Members { get; }

    /// <summary>The znodes of the configuration keys. Every batch of changes writes the last key last.</summary>
    public ZnodePath[] Keys { get; }

    /// <summary>Returns how many changes had been written when the named member was created, or -1 for any other name.</summary>
    public int ChangesUpTo(string? member) =>
        member is ['m', ..] ? int.Parse(member.AsSpan(1), CultureInfo.InvariantCulture) - Size + 1 : -1;

    public async Task CreateZnodesAsync()
    {
        var options = new CreateOptions { CreateParents = true };
        await Task.WhenAll(_kind == ChangeKind.Set
            ? Keys.Select(key => _writer.CreateAsync(key, "0"u8.ToArray(), options).AsTask())
            : Enumerable.Range(0, Size).Select(i => _writer.CreateAsync(Members / Name(i), Instance, options).AsTask()));
    }

    /// <summary>Starts a reader and waits for its initial load.</summary>
    public async Task StartAsync(ChangeReader reader)
    {
        _subscription = reader.Observe(this).Subscribe(
            seen =>
            {
                Volatile.Write(ref _seen, Math.Max(_seen, seen));
                _progressed.Writer.TryWrite(true);
            },
            error => _progressed.Writer.TryComplete(error));
        await CatchUpAsync();
    }

    /// <summary>Writes changes and waits until the reader, if one was started, has seen them.</summary>
    public async Task<ChangeCost> ChangeAsync(int count)
    {
        long allocated = GC.GetTotalAllocatedBytes(precise: true);
        long started = Stopwatch.GetTimestamp();
        foreach (int[] batch in Enumerable.Range(Size - count, count).Chunk(ChangesPerTransaction))
        {
            IZnodeTransaction transaction = batch.Aggregate(_writer.BeginTransaction(), AddChange);
            if (!(await transaction.TryCommitAsync()).Committed)
                throw new InvalidOperationException($"The server rejected a transaction under {Root}.");
        }

        if (_subscription is not null)
            await CatchUpAsync();
        TimeSpan time = Stopwatch.GetElapsedTime(started);

        // Wait briefly, so that allocations made just after the notification are counted too.
        await Task.Delay(count == 1 ? 1 : 20);
        return new(GC.GetTotalAllocatedBytes(precise: true) - allocated, time);
    }

    public async ValueTask DisposeAsync()
    {
        _subscription?.Dispose();
        await Reader.DisposeAsync();
        await _writer.DisposeAsync();
    }

    // The "m" prefix makes these names sort after the GUID that a partitioner uses as its own member ID.
    private static string Name(int number) => string.Create(CultureInfo.InvariantCulture, $"m{number:D7}");

    private IZnodeTransaction AddChange(IZnodeTransaction transaction, int key)
    {
        int number = Written++;
        return _kind == ChangeKind.Set
            ? transaction.Set(Keys[key], Encoding.UTF8.GetBytes(Written.ToString(CultureInfo.InvariantCulture)))
            : transaction.Delete(Members / Name(number)).Create(Members / Name(number + Size), Instance);
    }

    private async Task CatchUpAsync()
    {
        using var deadline = new CancellationTokenSource(Limit);
        while (Volatile.Read(ref _seen) < Written)
            await _progressed.Reader.ReadAsync(deadline.Token);
    }
}
