using Coordination.Bench.Targets;

namespace Coordination.Bench.Arrivals;

/// <summary>One call of a connected application, and the running servers that answer it.</summary>
/// <param name="Request">Makes one request, given a number that no other request has.</param>
/// <param name="Write">Makes one plain write.</param>
internal sealed record ArrivalSubject(string System, string Call, IReadOnlyList<ServerProcess> Servers, Func<long, Task> Request, Func<Task> Write)
{
    /// <summary>Whether the system still deletes parent znodes after its last request.</summary>
    public bool CleansUpLater { get; init; }
}
