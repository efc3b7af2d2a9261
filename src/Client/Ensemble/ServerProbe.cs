using System.Diagnostics;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Coordination.Client;

/// <summary>Sends four-letter commands to one server, each on a connection of its own.</summary>
internal sealed class ServerProbe(ServerAddress address, TlsSettings? tls, TimeSpan timeout, TimeProvider time)
{
    private const int MaxReplyBytes = 1024 * 1024;

    private DateTimeOffset? _certificateExpiry;
    private TimeSpan? _roundTrip;

    public ServerAddress Address => address;

    public long? Id { get; set; }

    /// <summary>Whether the client has had a session. If it has, a silent server is no sign that TLS is missing.</summary>
    public bool HasConnected { get; init; }

    /// <summary>Creates the TLS options in place of the client's current ones.</summary>
    public Func<SslClientAuthenticationOptions>? TlsOverride { get; init; }

    /// <summary>Requests the server's status. A failure is reported in the result instead of thrown.</summary>
    public async Task<EnsembleServer> GetStatusAsync(CancellationToken cancellationToken)
    {
        (string? reply, string? problem) = await TrySendAsync("srvr", cancellationToken);
        var server = new EnsembleServer { Address = address.ToString(), CertificateExpiry = _certificateExpiry, Problem = problem };
        return reply is null ? server : StatusReplies.ParseStatus(server with { RoundTrip = _roundTrip }, reply);
    }

    /// <summary>Sends a four-letter command, which may be disabled on the server. Returns an empty string if there is no reply.</summary>
    public async Task<string> SendCommandAsync(string command, CancellationToken cancellationToken) =>
        (await TrySendAsync(command, cancellationToken)).Reply ?? "";

    /// <summary>Sends a four-letter command, and returns either the reply or the reason why there is none.</summary>
    public async Task<(string? Reply, string? Problem)> TrySendAsync(string command, CancellationToken cancellationToken)
    {
        using var timer = new CancellationTokenSource(timeout, time);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(timer.Token, cancellationToken);
        try
        {
            // The system resolver can ignore the cancellation token, so WaitAsync enforces the deadline.
            IPAddress[] addresses = await Dns.GetHostAddressesAsync(address.Host, deadline.Token).WaitAsync(deadline.Token);
            string reply = await SendAsync(addresses, command, deadline.Token);
            return reply.Length > 0 ? (reply, null) : (null, $"The server closed the connection without a reply. {TlsHint}");
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            // The application's TLS callbacks can throw any exception.
            return (null, e switch
            {
                // A TLS port treats a plain-text command as an incomplete TLS record and waits for more, which causes this timeout.
                OperationCanceledException when tls is null && !HasConnected => $"No answer within {DurationText.Of(timeout)}. {TlsHint}",
                OperationCanceledException => $"No answer within {DurationText.Of(timeout)}.",
                SocketException => Sentence(e.Message),
                AuthenticationException => $"The TLS handshake failed: {Sentence(e.GetBaseException().Message)}",
                IOException { InnerException: not null } => $"{Sentence(e.GetBaseException().Message)} {TlsHint}",
                _ => Sentence(e.Message),
            });
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            throw new OperationCanceledException("The status request was canceled.", e, cancellationToken);
        }
    }

    private string TlsHint => tls is null
        ? "If this is a secure port, enable TLS."
        : "Check that this is a secure port, and that the server trusts the client certificate.";

    private static string Sentence(string text) => text.TrimEnd('.', ' ') + ".";

    private async Task<string> SendAsync(IPAddress[] addresses, string command, CancellationToken cancellationToken)
    {
        using Socket socket = await ConnectAsync(addresses, cancellationToken);
        await using var network = new NetworkStream(socket);
        if (tls is null)
            return await ExchangeAsync(network, command, cancellationToken);

        await using var secure = new SslStream(network);
        await secure.AuthenticateAsClientAsync(TlsOverride?.Invoke() ?? tls.For(address.Host), cancellationToken);
        _certificateExpiry =
            secure.RemoteCertificate is X509Certificate2 certificate ? new DateTimeOffset(certificate.NotAfter.ToUniversalTime()) : null;
        return await ExchangeAsync(secure, command, cancellationToken);
    }

    private async Task<Socket> ConnectAsync(IPAddress[] addresses, CancellationToken cancellationToken)
    {
        SocketException? failure = null;
        foreach (IPAddress candidate in addresses.OrderBy(static candidate => candidate.AddressFamily))
        {
            Socket? socket = null;
            try
            {
                socket = new Socket(candidate.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
                await socket.ConnectAsync(candidate, address.Port, cancellationToken);
                (Socket connected, socket) = (socket, null);
                return connected;
            }
            catch (SocketException e)
            {
                failure ??= e;
            }
            finally
            {
                socket?.Dispose();
            }
        }

        throw failure ?? new SocketException((int)SocketError.HostNotFound);
    }

    private async Task<string> ExchangeAsync(Stream stream, string command, CancellationToken cancellationToken)
    {
        long start = Stopwatch.GetTimestamp();
        await stream.WriteAsync(Encoding.ASCII.GetBytes(command), cancellationToken);
        using var reply = new MemoryStream();
        byte[] buffer = new byte[4096];
        try
        {
            for (int count; (count = await stream.ReadAsync(buffer, cancellationToken)) > 0;)
            {
                if (reply.Length + count > MaxReplyBytes)
                    throw new InvalidDataException("The reply is longer than 1 MiB. Check that this is a client port.");
                await reply.WriteAsync(buffer.AsMemory(0, count), cancellationToken);
            }
        }
        catch (IOException) when (reply.Length > 0)
        {
            // A server may reset the connection after its reply instead of closing it.
        }

        _roundTrip = Stopwatch.GetElapsedTime(start);
        return Encoding.UTF8.GetString(reply.GetBuffer(), 0, (int)reply.Length);
    }
}
