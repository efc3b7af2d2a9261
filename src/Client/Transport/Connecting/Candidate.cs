using System.Net;

namespace Coordination.Client;

/// <summary>An address to connect to.</summary>
/// <param name="Host">The server's name in the connection string.</param>
internal readonly record struct Candidate(IPEndPoint EndPoint, string Host)
{
    /// <summary>The certificate to present instead of the one in the file, or null.</summary>
    public ClientCertificate? Certificate { get; init; }

    /// <summary>The probe whose open connection the attempt takes over, or null.</summary>
    public Probe? Probe { get; init; }
}
