namespace Coordination.Server.Network.Ensemble;

/// <summary>The events that a <see cref="LearnerTransport"/> raises in addition to those of every transport.</summary>
internal interface ILearnerEvents : IConnectionEvents
{
    /// <summary>A connection was accepted on the observer master port.</summary>
    void ObserverAccepted(ClientConnection connection);

    /// <summary>The connection to the leader is established. No packet was exchanged yet.</summary>
    /// <param name="attempt">The attempt number that <see cref="LearnerTransport.Connect"/> returned.</param>
    void LeaderReached(long attempt, ClientConnection connection);

    /// <summary>All tries to connect to the leader have failed.</summary>
    /// <param name="attempt">The attempt number that <see cref="LearnerTransport.Connect"/> returned.</param>
    /// <param name="reason">The last failure.</param>
    void LeaderUnreachable(long attempt, string reason);
}
