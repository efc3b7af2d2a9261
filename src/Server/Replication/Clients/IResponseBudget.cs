namespace Coordination.Server.Replication;

/// <summary>
/// Limits the queued reads that one connection gets answered in a turn. The runtime decides, because the core has no clock and a small
/// request can walk a million znodes.
/// </summary>
internal interface IResponseBudget
{
    /// <summary>Charges a request of <paramref name="length"/> bytes to the connection's share.</summary>
    /// <returns>False, without charging, if the share is used up.</returns>
    bool TryTake(ClientLink link, int length);
}
