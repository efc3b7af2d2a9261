using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>Detects servers that close the connection instead of rejecting an unknown operation. Requires the I/O lock.</summary>
/// <remarks>
/// A network failure looks the same. So an operation is considered unsupported only if old servers lack it, no server has answered it yet,
/// and several connections were closed while it was in flight.
/// </remarks>
internal sealed class OperationSupport
{
    private const int ClosesAllowed = 3;

    // Tolerate more closed connections for creates, because a client that wrongly considers creates unsupported is unusable.
    private const int ClosesAllowedForCreate = 10;

    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(10);

    // Once one of these watch operations is considered unsupported, the client never sends it again. The client can do without them and
    // still miss no events, whereas another attempt could make the server close the connection.
    private static readonly OpCode[] NeverRetried = [OpCode.AddWatch, OpCode.RemoveWatches, OpCode.SetWatches, OpCode.SetWatches2];

    private static readonly OpCode[] Retried =
    [
        OpCode.Create2, OpCode.CreateContainer, OpCode.CreateTtl, OpCode.MultiRead, OpCode.GetEphemerals, OpCode.GetAllChildrenNumber,
        OpCode.WhoAmI,
    ];

    private readonly Dictionary<OpCode, UnansweredState> _unanswered =
        NeverRetried.Concat(Retried).ToDictionary(static operation => operation, static _ => new UnansweredState());

    private bool _serverRejected;

    /// <summary>Whether the operation is assumed to be unsupported, so that the client must reject it instead of sending it.</summary>
    public bool IsMissing(OpCode operation, TimeSpan now) =>
        _unanswered.TryGetValue(operation, out UnansweredState? unanswered) && unanswered.MissingUntil is { } until && now < until;

    public void OnResponse(OpCode operation, ErrorCode error)
    {
        _unanswered.Remove(operation);
        _serverRejected |= error == ErrorCode.Unimplemented;
    }

    /// <summary>Records that the server has closed an established connection while requests, given oldest first, were in flight.</summary>
    /// <returns>The suspected operation, or null if there is none to report.</returns>
    public Suspicion? Closed(IEnumerable<PendingRequest> inFlight, TimeSpan now)
    {
        // An Apache server answers an unknown operation with Unimplemented and then closes the connection. If that answer arrived, it
        // explains the close, so do not suspect the requests that are still in flight.
        bool isExplained = _serverRejected;
        _serverRejected = false;
        if (isExplained || inFlight.FirstOrDefault(request => _unanswered.ContainsKey(request.Requires)) is not { } suspect)
            return null;

        // The client sends the CreateContainer for a missing parent together with the Create2 for the child. Either may have made the
        // server close the connection, so count the close against both operations.
        if (suspect is not IAwaited && suspect.Requires == OpCode.CreateContainer && _unanswered.ContainsKey(OpCode.Create2))
            RecordUnanswered(OpCode.Create2, now);
        return RecordUnanswered(suspect.Requires, now);
    }

    private Suspicion? RecordUnanswered(OpCode operation, TimeSpan now)
    {
        UnansweredState unanswered = _unanswered[operation];
        int allowed = operation == OpCode.Create2 ? ClosesAllowedForCreate : ClosesAllowed;
        if (++unanswered.Closes >= allowed)
            unanswered.MissingUntil = NeverRetried.Contains(operation) ? TimeSpan.MaxValue : now + RetryAfter;
        return unanswered.Closes > allowed - ClosesAllowed ? new(operation, unanswered.Closes, unanswered.Closes == allowed) : null;
    }

    /// <summary>An operation that may have caused the server to close the connection.</summary>
    /// <param name="Closes">How many connections have ended while it was in flight.</param>
    /// <param name="IsNewlyMissing">Whether this is the first time that the operation is assumed to be unsupported.</param>
    internal readonly record struct Suspicion(OpCode Operation, int Closes, bool IsNewlyMissing);

    private sealed class UnansweredState
    {
        public int Closes { get; set; }

        public TimeSpan? MissingUntil { get; set; }
    }
}
