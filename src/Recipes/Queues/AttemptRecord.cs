using System.Text.Json;
using System.Text.Json.Serialization;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// The attempts at one queue item, stored as JSON in the persistent znode <c>&lt;queue&gt;-attempts/of-&lt;item&gt;</c>. The record exists
/// while the item is in work, and after it has failed or crashed.
/// </summary>
/// <remarks>
/// It holds no time, because the consumers' clocks can differ. Its znode's ctime is the start of the first attempt, and its mtime is the
/// latest change. Write it only with an expected version.
/// </remarks>
internal sealed record AttemptRecord
{
    public const string DirectorySuffix = "-attempts";

    // With the prefix, a record is never taken for an item, even if a queue has the directory's name.
    private const string Prefix = "of-";
    private const int MaxBytes = 4096;
    private const int MaxCount = 1_000_000_000;
    private const int MaxText = 300;
    private const int MaxSuspects = 8;

    /// <summary>The number of attempts that failed without a crash.</summary>
    [JsonRequired]
    [JsonIgnore(Condition = JsonIgnoreCondition.Never)]
    public int Failures { get; init; }

    /// <summary>The failures of a handler or a deserialization since an operator's last retry.</summary>
    public int HandlerFailures { get; init; }

    /// <summary>Whether no consumer takes the item until an operator retries it.</summary>
    public bool IsParked { get; init; }

    /// <summary>Whether the running attempt shares its process with another item that has crashed. A second crash then causes no delay.</summary>
    public bool IsShared { get; init; }

    /// <summary>The number of attempts whose consumer disappeared. It excludes <see cref="Running"/>.</summary>
    public int Crashes { get; init; }

    /// <summary>The type of the latest exception. Its message is never stored, because it can contain a secret.</summary>
    public string? Exception { get; init; }

    /// <summary>The ID of the attempt that has not reported its end. If the item is not locked, that attempt has crashed.</summary>
    public string? Running { get; init; }

    /// <summary>The IDs of the latest crashes. A consumer that only lost its lock withdraws its own.</summary>
    public string[]? Suspects { get; init; }

    /// <summary>Whether the item waits for <see cref="CrashDelay"/>, counted from the znode's mtime.</summary>
    public bool IsDelayed { get; init; }

    /// <summary>Whether an operator has asked for an attempt now. The next attempt clears it.</summary>
    public bool RetryNow { get; init; }

    /// <summary>The parent of the item's lock, or null if it is <see cref="DefaultLocksOf"/>.</summary>
    /// <remarks>It is relative to the queue, as in <c>../../locks</c>, because the reader can have another chroot.</remarks>
    public string? LockPath { get; init; }

    /// <summary>The number of attempts that have ended without completing the item.</summary>
    [JsonIgnore]
    public int Attempts => Failures + Crashes;

    /// <summary>None after the first crash. Then a minute, which doubles up to an hour.</summary>
    [JsonIgnore]
    public TimeSpan CrashDelay => TimeSpan.FromMinutes(Crashes < 2 ? 0 : Math.Min(60, 1 << Math.Min(Crashes - 2, 6)));

    public static ZnodePath DefaultLocksOf(ZnodePath queue) => queue.Value + "-locks";

    public static ZnodePath DirectoryOf(ZnodePath queue) => queue.Value + DirectorySuffix;

    public static ZnodePath PathOf(ZnodePath item) => DirectoryOf(item.Parent) / (Prefix + item.Name);

    /// <summary>Returns a path in the form of <see cref="LockPath"/>.</summary>
    public static string Relative(ZnodePath start, ZnodePath path) =>
        path.IsAtOrBelow(start) ? path.Value[start.Value.Length..].TrimStart('/') : "../" + Relative(start.Parent, path);

    /// <summary>Reverses <see cref="Relative"/>. Returns null if the path is invalid or leaves the chroot.</summary>
    public static ZnodePath? Resolve(ZnodePath start, string relative) =>
        relative.StartsWith("../", StringComparison.Ordinal) && !start.IsRoot ? Resolve(start.Parent, relative[3..])
        : ZnodePath.TryParse("/" + $"{start}/{relative}".Trim('/'), provider: null, out ZnodePath path) ? path : default(ZnodePath?);

    /// <summary>Returns the item's name for a child of the directory, or null if the child is not a record.</summary>
    public static string? ItemNameOf(string child) =>
        child.StartsWith(Prefix + "q", StringComparison.Ordinal) ? child[Prefix.Length..] : null;

    /// <summary>Whether a record belongs to an earlier item of the same name, and must be ignored.</summary>
    public static bool IsStale(in ZnodeStat record, in ZnodeStat item) => record.Czxid < item.Czxid;

    /// <summary>Returns null if the data is not a record.</summary>
    public static AttemptRecord? Read(ReadOnlySpan<byte> data)
    {
        try
        {
            AttemptRecord? read = data.Length > MaxBytes ? null : JsonSerializer.Deserialize(data, AttemptJson.Default.AttemptRecord);
            return read is { Failures: >= 0 and <= MaxCount, Crashes: >= 0 and <= MaxCount } ? read : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Ends an item's delays and its parking, and keeps its counts. An item that is in work is tried again as soon as that attempt fails.</summary>
    /// <returns>False if the item has no record, so that no delay is known.</returns>
    public static Task<bool> RequestRetryAsync(ICoordinationClient client, ZnodePath item, CancellationToken cancellationToken) =>
        UpdateAsync(client, item, static record => record.Retried(), cancellationToken);

    /// <param name="change">Returns the new record, or null to leave it.</param>
    /// <returns>Whether a record was changed.</returns>
    public static async Task<bool> UpdateAsync(
        ICoordinationClient client, ZnodePath item, Func<AttemptRecord, AttemptRecord?> change, CancellationToken cancellationToken)
    {
        while (await client.TryGetAsync(PathOf(item), cancellationToken) is { } znode && Read(znode.Data.Span) is { } record && change(record) is { } next)
        {
            byte[] data = next.ToBytes();
            TransactionOutcome outcome = await client.BeginTransaction().Set(znode.Path, data, znode.Stat.Version).TryCommitAsync(cancellationToken);
            if (outcome.Committed)
                return true;
            if (outcome.Error is not (ErrorCode.BadVersion or ErrorCode.NoNode))
                throw Refusal(outcome.Error, znode.Path);
        }

        return false;
    }

    /// <summary>Returns the exception for an operation of a transaction that the server rejected.</summary>
    public static CoordinationException Refusal(ErrorCode error, ZnodePath path) => error == ErrorCode.NoAuth
        ? new AccessDeniedException(path)
        : new CoordinationException(error, $"The server rejected a change of {path}: {error}.", path);

    /// <summary>Returns when the crash delay ends on the servers' clock, or null if there is none.</summary>
    public DateTimeOffset? DelayedUntil(in ZnodeStat stat) => IsDelayed ? DateTimeOffset.FromUnixTimeMilliseconds(stat.Mtime) + CrashDelay : null;

    /// <summary>Counts the running attempt as a crash. Call it only if that attempt's lock is gone.</summary>
    public AttemptRecord AfterCrash() => Running is null ? this : this with
    {
        Crashes = Math.Min(Crashes + 1, MaxCount),
        Running = null,
        Suspects = [.. (Suspects ?? []).TakeLast(MaxSuspects - 1), Running],
        IsDelayed = Crashes > (IsShared ? 1 : 0) && !RetryNow,
        IsShared = false,
    };

    public AttemptRecord Retried() => this with { RetryNow = true, IsDelayed = false, IsParked = false, HandlerFailures = 0 };

    /// <summary>Ends an attempt whose consumer is alive. Returns null if the record does not know the attempt.</summary>
    /// <param name="attempt">The attempt's ID.</param>
    /// <param name="failure">Null if the attempt did not fail.</param>
    public AttemptRecord? AfterEnd(string attempt, AttemptFailure? failure)
    {
        AttemptRecord? ended = string.Equals(Running, attempt, StringComparison.Ordinal) ? this with { Running = null }
            : Crashes > 0 && Suspects?.Contains(attempt, StringComparer.Ordinal) == true ? this with
            {
                Crashes = Crashes - 1,
                Suspects = [.. Suspects.Where(other => !string.Equals(other, attempt, StringComparison.Ordinal))],
                IsDelayed = IsDelayed && Crashes > 2,
            }
            : null;
        if (ended is null || failure is null)
            return ended;

        int handlerFailures = Math.Clamp(HandlerFailures, 0, MaxCount) + (failure.IsOfHandler ? 1 : 0);
        return ended with
        {
            Failures = Math.Min(Failures + 1, MaxCount),
            Exception = failure.Type?[..Math.Min(failure.Type.Length, MaxText)],
            HandlerFailures = handlerFailures,
            IsParked = IsParked || (failure.IsOfHandler && handlerFailures >= failure.ParksAfter && ended is { Running: null, RetryNow: false }),
        };
    }

    public byte[] ToBytes() => JsonSerializer.SerializeToUtf8Bytes(this, AttemptJson.Default.AttemptRecord);
}

/// <param name="Type">The type of the exception.</param>
/// <param name="ParksAfter">The number of a handler's failures at which this one parks the item, or null.</param>
internal sealed record AttemptFailure(string? Type, bool IsOfHandler = false, int? ParksAfter = null);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault)]
[JsonSerializable(typeof(AttemptRecord))]
internal sealed partial class AttemptJson : JsonSerializerContext;
