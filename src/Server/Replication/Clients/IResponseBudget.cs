namespace Coordination.Server.Replication;

/// <summary>
/// Limits how many of one connection's queued reads are answered per loop iteration. The runtime implements it, because a small request can
/// traverse a million znodes and the replica has no clock to measure that.
/// </summary>
internal interface IResponseBudget
{
    /// <summary>Charges a request of <paramref name="length"/> bytes to the connection's budget.</summary>
    /// <returns>False, without charging, if the budget is used up.</returns>
    bool TryTake(ClientLink link, int length);
}
