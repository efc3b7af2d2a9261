using System.Net;

namespace Coordination.Server.Network.Ensemble;

/// <summary>Events that the election transport reports to its owner. They are called from any thread and must not block.</summary>
internal interface IElectionEvents
{
    /// <summary>The inbox of notifications and reachability changes is no longer empty.</summary>
    void Arrived();

    void OpenFailed(long server, string reason);

    /// <summary>A connection was closed because of invalid data or a failed handshake.</summary>
    void Refused(EndPoint? remote, string reason);

    /// <summary>The transport can no longer accept connections. This is fatal, because the server needs elections.</summary>
    void Failed(Exception reason);
}
