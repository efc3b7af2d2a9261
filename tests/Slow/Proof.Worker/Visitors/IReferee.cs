namespace Coordination.Proof.Worker.Visitors;

/// <summary>A contender that repeatedly enters one section.</summary>
/// <param name="Process">The process or client it belongs to.</param>
/// <param name="Section">The section that it contends for.</param>
/// <param name="Number">Distinguishes it from other visitors of the same process and section.</param>
internal sealed record Visitor(string Process, string Section, int Number);

/// <summary>Checks the visitors that enter and leave sections. A visitor waits for the acknowledgement before it continues.</summary>
internal interface IReferee
{
    /// <summary>Registers a visitor. A registered visitor that never enters counts as starved.</summary>
    Task JoinAsync(Visitor visitor);

    /// <summary>Reports that a visitor has entered its section.</summary>
    /// <param name="visitor">The visitor.</param>
    /// <param name="exclusive">Whether the section must have no other visitor.</param>
    /// <param name="believes">Returns whether the visitor still considers itself a holder. It is false once the visitor knows of its
    /// loss.</param>
    Task EnterAsync(Visitor visitor, bool exclusive, Func<bool> believes);

    /// <summary>Reports that a writer continues as a reader.</summary>
    Task DowngradeAsync(Visitor visitor);

    /// <summary>Reports that a visitor is about to release, or has finished its operation.</summary>
    Task LeaveAsync(Visitor visitor);

    /// <summary>Unregisters a visitor, whether or not it is inside.</summary>
    void Forget(Visitor visitor);
}
