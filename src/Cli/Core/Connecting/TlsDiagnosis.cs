using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace Coordination.Cli;

/// <summary>
/// Detects a mismatch between the TLS options and a server. The client sees such a mismatch only as a closed connection, so this class
/// probes the server with the four-letter command <c>ruok</c>, with and without TLS. The probe sends no credentials or client certificate,
/// so it can safely accept any server certificate.
/// </summary>
internal static class TlsDiagnosis
{
    private const int DefaultPort = 2181;

    /// <summary>Returns a description of the mismatch for each server, or null for a server that is down or matches the options.</summary>
    public static Task<string?[]> RunAsync(ConnectionContext settings, CancellationToken cancellationToken) => Task.WhenAll(
        (settings.Server ?? Connection.DefaultServer).Split('/')[0]
            .Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            .Select(server => DiagnoseAsync(server, settings, cancellationToken)));

    private static async Task<string?> DiagnoseAsync(string server, ConnectionContext settings, CancellationToken cancellationToken)
    {
        if (!Uri.TryCreate($"tcp://{server}", UriKind.Absolute, out Uri? address))
            return null;

        bool usesTls = ClientSettings.UsesTls(settings);
        Reply plain = await ProbeAsync(address, withTls: false, cancellationToken);
        if (plain.HasAnswered && !usesTls)
            return null;

        Reply secure = await ProbeAsync(address, withTls: true, cancellationToken);
        bool lacksCertificate = secure is { AsksForCertificate: true, HasAnswered: false } && settings.TlsCert is null;
        const string Certificate = "--tls-cert FILE, and --tls-key FILE if the key is in another file";
        return (usesTls, secure.SpeaksTls) switch
        {
            _ when cancellationToken.IsCancellationRequested => null,
            (false, true) => $"The server {server} accepts only TLS. Pass --tls, or --tls-ca FILE to trust a private authority."
                + (lacksCertificate ? $" It also requires a client certificate: pass {Certificate}." : ""),
            (true, true) when lacksCertificate => $"The server {server} requires a client certificate. Pass {Certificate}.",
            (true, false) when plain.HasAnswered => $"The server {server} does not use TLS on this port. Use its secureClientPort, or remove the TLS options.",
            _ => null,
        };
    }

    private static async Task<Reply> ProbeAsync(Uri address, bool withTls, CancellationToken cancellationToken)
    {
        var reply = new Reply();
        try
        {
            using var client = new TcpClient();
            await client.ConnectAsync(address.IdnHost, address.Port > 0 ? address.Port : DefaultPort, cancellationToken);
            await using Stream stream = withTls ? new SslStream(client.GetStream()) : client.GetStream();
            if (stream is SslStream tls)
                await tls.AuthenticateAsClientAsync(OptionsFor(address.IdnHost, reply), cancellationToken);
            await stream.WriteAsync("ruok"u8.ToArray(), cancellationToken);

            // Close the sending side. Otherwise a TLS server would treat "ruok" as the start of a TLS record and wait for the rest.
            if (!withTls)
                client.Client.Shutdown(SocketShutdown.Send);

            // A plain-text server replies with text, even if it does not allow the command. A TLS alert starts with a control character.
            byte[] first = new byte[1];
            reply.HasAnswered = await stream.ReadAsync(first, cancellationToken) == 1 && char.IsAsciiLetter((char)first[0]);
        }
        catch (Exception e) when (e is SocketException or IOException or AuthenticationException or OperationCanceledException)
        {
            reply.HasAnswered = false;
        }

        return reply;
    }

    private static SslClientAuthenticationOptions OptionsFor(string host, Reply reply) => new()
    {
        TargetHost = host,
        AllowTlsResume = false,
        CertificateChainPolicy = new() { DisableCertificateDownloads = true, RevocationMode = X509RevocationMode.NoCheck },
        RemoteCertificateValidationCallback = (_, certificate, _, _) => reply.SpeaksTls = certificate is not null,

        // .NET calls this before the handshake with a null remote certificate, and again if the server requests a client certificate.
        LocalCertificateSelectionCallback = (_, _, _, remote, _) =>
        {
            if (remote is not null)
                reply.SpeaksTls = reply.AsksForCertificate = true;
            return null!;
        },
    };

    private sealed class Reply
    {
        public bool SpeaksTls { get; set; }

        public bool AsksForCertificate { get; set; }

        public bool HasAnswered { get; set; }
    }
}
