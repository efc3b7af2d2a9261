using System.Text.Json;

namespace Coordination.Proof.Worker.Recording;

internal enum WorkerEventKind
{
    /// <summary>A worker has connected to the recorder.</summary>
    Hello,

    /// <summary>A holder has acquired the lock and has not yet begun its work.</summary>
    Enter,

    /// <summary>A holder has finished its work and has not yet released the lock.</summary>
    Leave,

    /// <summary>A holder was told that it lost the lock: its <c>HandleLostToken</c> was canceled.</summary>
    Lost,

    /// <summary>A holder checked its lock handle after a delay, or found that the lock was lost.</summary>
    Look,

    /// <summary>The guarded resource accepted an operation.</summary>
    Accepted,

    /// <summary>The guarded resource rejected an operation.</summary>
    Refused,

    /// <summary>An acquisition failed, which is expected while servers are being killed.</summary>
    Failed,

    /// <summary>The process exited. The recorder creates this event when the process's connection closes.</summary>
    Gone,
}

/// <summary>The result of a holder's check of its lock handle.</summary>
/// <param name="Before">The time just before the check.</param>
/// <param name="SafeFor">How much longer the handle guaranteed ownership.</param>
/// <param name="Confirmed">The result of the <c>ConfirmAsync</c> call that followed.</param>
/// <param name="GuardedWriteDone">Whether the guarded transaction that followed was committed.</param>
internal sealed record HoldCheck(TimeSpan Before, TimeSpan SafeFor, bool TokenFired, bool Confirmed, bool GuardedWriteDone);

/// <summary>An event reported by a worker. All times come from <see cref="BootClock"/>.</summary>
internal sealed record WorkerEvent
{
    public required WorkerEventKind Kind { get; init; }

    public required TimeSpan At { get; init; }

    /// <summary>The ID of the reporting process. The guarded resource uses its own process ID.</summary>
    public int Process { get; init; }

    /// <summary>Identifies one execution of the critical section across all processes.</summary>
    public string Section { get; init; } = "";

    /// <summary>The contender's number within its process.</summary>
    public int Contender { get; init; }

    public long FencingToken { get; init; }

    public HoldCheck? Look { get; init; }

    /// <summary>For the resource's events: the highest fencing token seen before this operation.</summary>
    public long HighestToken { get; init; }

    /// <summary>For a rejection: whether the holder's session still existed on the server immediately afterwards.</summary>
    public bool SessionAlive { get; init; }

    public string Text { get; init; } = "";

    public string ToLine() => JsonSerializer.Serialize(this);

    public static WorkerEvent FromLine(string line) => JsonSerializer.Deserialize<WorkerEvent>(line)!;
}
