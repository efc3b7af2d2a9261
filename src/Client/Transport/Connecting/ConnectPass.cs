using System.Net;

namespace Coordination.Client;

/// <summary>The progress of the <see cref="Connector"/>'s current pass over the servers.</summary>
internal sealed class ConnectPass
{
    /// <summary>The addresses to try before the next server is looked up.</summary>
    public List<(IPEndPoint EndPoint, string Host, ClientCertificate? Certificate)> Candidates { get; } = [];

    public int ServersLeft { get; set; }

    public bool HasFailed { get; set; }

    /// <summary>Whether the next attempt waits for the client's <see cref="RetryTurn"/>.</summary>
    public bool IsPaused { get; set; }

    public bool HasAttemptsLeft => Candidates.Count > 0 || ServersLeft > 0;
}
