namespace Coordination.Server.Replication;

/// <summary>
/// Limits how many of one connection's queued reads are answered per event loop iteration. Even a small read can take long, because it can
/// traverse a million znodes. The replica has no clock to measure that time, so the runtime implements this interface.
/// </summary>
internal interface IResponseBudget
{
    /// <summary>Charges a request of <paramref name="length"/> bytes to the connection's budget.</summary>
    /// <returns>False, without charging, if the budget is used up.</returns>
    bool TryTake(ClientLink link, int length);
}
