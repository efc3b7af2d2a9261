namespace Coordination.Protocol;

/// <summary>An embedded server, which takes the place of the servers in a host's configuration.</summary>
internal interface IEmbeddedEndpoint : ICoordinationEndpoint
{
    /// <summary>Whether the server was set up for TLS or authentication. If not, its clients ignore their settings for those.</summary>
    bool Authenticates { get; }

    /// <summary>Whether each instance of the application runs its own server.</summary>
    bool IsPerHost => false;

    /// <summary>Makes a server that has not started yet wait for its first client, and use a temporary directory and a free port.</summary>
    void Isolate()
    {
    }
}
