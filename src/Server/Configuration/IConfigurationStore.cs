using Coordination.Protocol;

namespace Coordination.Server.Configuration;

/// <summary>
/// Stores the member list on disk. The log thread calls it between log entries, in the order that consensus requires. Each change is
/// durable when the call returns, and an exception stops the server.
/// </summary>
internal interface IConfigurationStore
{
    void KeepProposed(QuorumConfiguration configuration);

    /// <summary>Saves the committed list, and deletes a proposed list that is not newer.</summary>
    void KeepCommitted(QuorumConfiguration configuration);

    void ForgetProposed();
}
