using System.ComponentModel;
using System.Formats.Asn1;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Coordination.Protocol;
using Coordination.Server.Diagnostics;
using Coordination.Server.Threading;

namespace Coordination.Server.Network;

/// <summary>The server side of the TLS handshake with clients. Handshakes are limited in duration and in number.</summary>
/// <param name="slots">The handshakes of all client ports.</param>
/// <param name="waitingSlots">Limits the connections whose handshake has not started, which the event loop cannot count.</param>
/// <param name="events">Receives the reason for each failed handshake.</param>
internal sealed class ClientTlsHandshake(
    ServerTlsOptions options, TlsCertificates certificates, HandshakeSlots slots, ProbeSlots waitingSlots, IConnectionEvents events, TimeProvider time)
{
    private const string TooManyWaiting = "too many connections are waiting for a handshake. If this repeats, give the server more memory";

    /// <summary>Receives the certificates that are rejected because they have expired.</summary>
    public CertificateUsage? Usage { get; init; }

    /// <summary>Runs the handshake if the client starts one, and otherwise serves plain text (port unification).</summary>
    public async Task<SecuredStream> DetectAsync(Socket socket, IPEndPoint remote, CancellationToken stopping)
    {
        using TimeLimit limit = new(options.DetectionTimeout, time, stopping);
        int first;
        using (waitingSlots.Take(Evict))
            first = await PeekAfterProbeAsync(socket, limit.Token);
        return first == ClientHelloStream.HandshakeRecord
            ? await AcceptAsync(socket, remote, stopping)
            : new SecuredStream(new NetworkStream(socket, ownsSocket: true));

        void Evict()
        {
            events.HandshakeFailed(remote, TooManyWaiting);
            socket.Close(0);
        }
    }

    /// <exception cref="IOException">The handshake failed.</exception>
    public async Task<SecuredStream> AcceptAsync(Socket socket, IPEndPoint remote, CancellationToken stopping)
    {
        ClientHelloStream network = new(socket);
        TlsStream tls = new(network, new RecordSplitter());
        ClientValidation validation = new();
        try
        {
            if (await AuthenticateAsync(network, tls, validation, remote, stopping) && TryReadCertificate(tls, validation, remote, out var client))
                return new SecuredStream(tls, client, network);
            throw new IOException("The TLS handshake failed.");
        }
        catch
        {
            socket.Close(0);
            await tls.DisposeAsync();
            throw;
        }
    }

    /// <summary>Answers a <see cref="ServingProbe"/> if the connection starts with one, and then waits for the next byte.</summary>
    /// <inheritdoc cref="PeekAsync"/>
    private async Task<int> PeekAfterProbeAsync(Socket socket, CancellationToken cancellationToken)
    {
        int first = await PeekAsync(socket, cancellationToken);
        if (first != ServingProbe.Question[0])
            return first;

        await using NetworkStream stream = new(socket, ownsSocket: false);
        var question = new byte[ServingProbe.Question.Length];
        await stream.ReadExactlyAsync(question, cancellationToken);
        if (!question.AsSpan().SequenceEqual(ServingProbe.Question))
            throw new IOException("the client sent neither a TLS handshake nor a request");

        try
        {
            await stream.WriteAsync((byte[])[await events.AnswerProbeAsync().WaitAsync(cancellationToken)], cancellationToken);
            return await PeekAsync(socket, cancellationToken);
        }
        catch (Exception e) when (e is IOException or SocketException or InvalidOperationException)
        {
            // A client closes the probes that it no longer needs, and a server that has stopped cannot answer. Neither is worth a warning.
            return -1;
        }
    }

    /// <returns>The first byte, which stays in the socket, or -1 at the end of the stream.</returns>
    private static async Task<int> PeekAsync(Socket socket, CancellationToken cancellationToken)
    {
        var first = new byte[1];
        return await socket.ReceiveAsync(first, SocketFlags.Peek, cancellationToken) == 0 ? -1 : first[0];
    }

    /// <summary>
    /// Whether the client's certificate, if any, contains the client's IP address. Host names are not matched, because the client may
    /// control the answer to a reverse DNS lookup.
    /// </summary>
    private static bool ContainsAddress(X509Certificate2? certificate, IPEndPoint remote) =>
        certificate is null || certificate.MatchesHostname(remote.Address.ToString(), allowWildcards: false, allowCommonName: false);

    /// <summary>Waits until the handshake may start. Returns false if the client disconnects or the time limit passes first.</summary>
    private static async Task<bool> WaitForTurnAsync(Socket socket, HandshakeSlots.Ticket ticket, CancellationToken limit)
    {
        if (!ticket.Started.IsCompleted)
        {
            using var waiting = CancellationTokenSource.CreateLinkedTokenSource(limit);
            Task input = PeekAsync(socket, waiting.Token);
            await Task.WhenAny(input, ticket.Started);
            await waiting.CancelAsync();
            await input.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (HasDisconnected(socket))
                return false;

            await ticket.Started.WaitAsync(limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        // Let the work that is already in the thread pool's queue run first.
        await Task.Yield();
        return !limit.IsCancellationRequested;
    }

    private static void CancelUnlessDisposed(CancellationTokenSource wait)
    {
        try
        {
            wait.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // The handshake ended while it was being evicted.
        }
    }

    private static bool HasDisconnected(Socket socket) => socket.Poll(0, SelectMode.SelectRead) && socket.Available == 0;

    private async Task<bool> AuthenticateAsync(
        ClientHelloStream network, SslStream tls, ClientValidation validation, IPEndPoint remote, CancellationToken stopping)
    {
        using TimeLimit limit = new(options.HandshakeTimeout, time, stopping);
        using var wait = CancellationTokenSource.CreateLinkedTokenSource(limit.Token);
        using IDisposable waitingSlot = waitingSlots.Take(() => CancelUnlessDisposed(wait));
        try
        {
            // Wait for the client's first record before entering the queue, so that silent sockets cannot delay other clients.
            if (await PeekAfterProbeAsync(network.Socket, wait.Token) < 0 || !await network.ReadAheadAsync(wait.Token))
                return false;

            using HandshakeSlots.Ticket ticket = slots.Enter(() => network.Socket.Close(0));
            if (!await WaitForTurnAsync(network.Socket, ticket, wait.Token))
                return !stopping.IsCancellationRequested && Fail(remote, "too many handshakes are in progress");

            waitingSlot.Dispose();

            // The first record is in memory, so this call computes the response before it returns.
            Task handshake = tls.AuthenticateAsServerAsync(validation.Observe(certificates.CreateHandshake(network.Socket)), limit.Token);
            ticket.ReleaseProcessor();
            await handshake;
            return !options.ChecksClientAddress || ContainsAddress(tls.RemoteCertificate as X509Certificate2, remote)
                || Fail(remote, $"the client certificate {RuntimeLog.Quote(tls.RemoteCertificate!.Subject)} does not contain the client's IP address");
        }
        catch (OperationCanceledException) when (!stopping.IsCancellationRequested)
        {
            return Fail(remote, limit.Token.IsCancellationRequested ? $"timed out after {options.HandshakeTimeout}" : TooManyWaiting);
        }
        catch (Exception) when (validation.Rejection is { } reason)
        {
            if (validation.Expired is { } expired)
                Usage?.AddRejected(expired, remote.Address);
            events.CertificateRejected(remote, reason, validation.Expired?.Key);
            return false;
        }
        catch (Exception e) when (e is not (SocketException or ObjectDisposedException or OperationCanceledException))
        {
            // Also catches exceptions thrown by the application's ConfigureHandshake option and by the TLS callbacks that it installs.
            return Fail(remote, e.InnerException is null or Win32Exception ? e.Message : $"{e.Message} {e.InnerException.Message}");
        }
    }

    private bool TryReadCertificate(SslStream tls, ClientValidation validation, IPEndPoint remote, out ClientCertificate? client)
    {
        client = null;
        try
        {
            if (tls.RemoteCertificate is X509Certificate2 certificate)
                client = validation.Describe(certificate);
            return true;
        }
        catch (AsnContentException e)
        {
            return Fail(remote, $"cannot read the subject of the client certificate: {e.Message}");
        }
    }

    private bool Fail(IPEndPoint remote, string reason)
    {
        events.HandshakeFailed(remote, reason);
        return false;
    }
}
