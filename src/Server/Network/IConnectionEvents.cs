using Coordination.Server.Configuration;

namespace Coordination.Server.Network;

/// <summary>The notifications of a transport. The handlers run on any thread, including the event loop, and must not block.</summary>
internal interface IConnectionEvents
{
    void Accepted(ClientConnection connection);

    /// <summary>A pending read has data, has reached the end or has failed.</summary>
    void Readable(ClientConnection connection);

    /// <summary>A pending send has made progress or has failed.</summary>
    void Writable(ClientConnection connection);

    /// <summary>A connection was rejected because of a limit.</summary>
    void Refused(System.Net.IPEndPoint remoteAddress, ConnectionLimit limit);

    /// <summary>A connection was rejected because its certificate's subject has reached the limit for one address.</summary>
    void IdentityRefused(System.Net.IPEndPoint remoteAddress, ClientCertificate certificate) => Refused(remoteAddress, ConnectionLimit.PerAddress);

    /// <summary>A TLS handshake failed or timed out.</summary>
    void HandshakeFailed(System.Net.IPEndPoint remoteAddress, string reason);

    /// <summary>A TLS handshake failed because of the client's certificate.</summary>
    /// <param name="expiredKey">The certificate's key, if a trusted authority issued it and it has only expired.</param>
    void CertificateRejected(System.Net.IPEndPoint remoteAddress, string reason, string? expiredKey) => HandshakeFailed(remoteAddress, reason);

    /// <summary>Returns the answer to a <see cref="Protocol.ServingProbe"/> that precedes a TLS handshake.</summary>
    Task<byte> AnswerProbeAsync() => Task.FromResult(Protocol.ServingProbe.NotServing);

    /// <summary>The process is out of file descriptors, and accepting is paused.</summary>
    void OutOfDescriptors();

    /// <summary>A connection ends because a read or a write could not allocate memory.</summary>
    void OutOfMemory(System.Net.IPEndPoint remoteAddress);

    /// <summary>An accept failed for a reason other than a lack of file descriptors. Accepting continues.</summary>
    void AcceptFailed(string reason);

    /// <summary>The transport has failed, and the server must stop.</summary>
    void Failed(Exception reason);
}
