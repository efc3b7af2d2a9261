namespace Coordination.Server.Network.Ensemble;

/// <summary>The events that a <see cref="LearnerTransport"/> raises in addition to those of every transport.</summary>
internal interface ILearnerEvents : IConnectionEvents
{
    /// <summary>A connection was accepted on the observer master port.</summary>
    void ObserverAccepted(ClientConnection connection);

    /// <summary>The connection to the leader is established. No packet was exchanged yet.</summary>
    /// <param name="attempt">The result of <see cref="LearnerTransport.Connect"/>.</param>
    void LeaderReached(long attempt, ClientConnection connection);

    /// <summary>All tries to connect to the leader have failed.</summary>
    /// <param name="attempt">The result of <see cref="LearnerTransport.Connect"/>.</param>
    /// <param name="reason">The last failure.</param>
    void LeaderUnreachable(long attempt, string reason);
}
