using System.IO.Pipelines;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Coordination.Server.Diagnostics;
using Coordination.Server.Network;
using Coordination.Server.Runtime.Clients;
using Microsoft.AspNetCore.Connections;

namespace Coordination.Server.Admin;

/// <summary>
/// Kestrel connection middleware for HTTPS. Kestrel's built-in middleware needs a service container, and cannot accept HTTP and HTTPS on
/// the same port.
/// </summary>
/// <param name="certificates">Provides the current certificates for each handshake.</param>
/// <param name="acceptsPlainText">Whether a client may also speak plain HTTP.</param>
internal sealed class HttpsConnections(
    TlsCertificates certificates, RevocationGuard revocations, bool acceptsPlainText, AdminLog log, TimeProvider time)
{
    public static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(10);

    /// <summary>The first byte of a TLS ClientHello. No HTTP method starts with it.</summary>
    private const byte HandshakeRecord = 0x16;

    private static readonly byte[] HttpsRequired =
        "HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\nThis port requires HTTPS (admin.forceHttps).\n"u8.ToArray();

    public async Task ServeAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        IDuplexPipe plain = connection.Transport;
        using CancellationTokenSource limit = new(HandshakeTimeout, time);
        ClientValidation validation = new();
        try
        {
            ReadResult first = await plain.Input.ReadAsync(limit.Token);
            byte? firstByte = first.Buffer.IsEmpty ? null : first.Buffer.FirstSpan[0];
            plain.Input.AdvanceTo(first.Buffer.Start);
            if (firstByte == HandshakeRecord)
                await ServeTlsAsync(connection, next, validation, limit.Token);
            else if (acceptsPlainText)
                await next(connection);
            else if (firstByte is not null)
                await plain.Output.WriteAsync(HttpsRequired, limit.Token);
        }
        catch (AuthenticationException e)
        {
            log.HandshakeFailed(connection.RemoteEndPoint, validation.Rejection ?? e.GetBaseException().Message);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The client disconnected or sent nothing, as port probes do.
        }
        finally
        {
            connection.Transport = plain;
        }
    }

    private async Task ServeTlsAsync(ConnectionContext connection, ConnectionDelegate next, ClientValidation validation, CancellationToken handshakeLimit)
    {
        await using SslStream tls = new(new PipeStream(connection.Transport));
        await tls.AuthenticateAsServerAsync(validation.Observe(certificates.CreateHandshake(connection.RemoteEndPoint, connection.Abort)), handshakeLimit);
        if (tls.RemoteCertificate is not X509Certificate2 certificate)
        {
            await ServeDecryptedAsync(connection, tls, next);
            return;
        }

        connection.Features.Set(new ClientCertificateFeature(certificate));
        ClientCertificate client = new(certificate.Subject, ClientCertificate.KeyOf(certificate));

        // Subscribe before the first check, so that no revocation is missed. Aborting also ends a download or upload in progress.
        revocations.Changed += AbortIfRevoked;
        try
        {
            if (!revocations.Rejects(client, connection.RemoteEndPoint))
                await ServeDecryptedAsync(connection, tls, next);
        }
        finally
        {
            revocations.Changed -= AbortIfRevoked;
        }

        void AbortIfRevoked(object? sender, EventArgs e)
        {
            if (revocations.Rejects(client, connection.RemoteEndPoint))
                connection.Abort();
        }
    }

    private static async Task ServeDecryptedAsync(ConnectionContext connection, SslStream tls, ConnectionDelegate next)
    {
        DuplexPipe decrypted = new(PipeReader.Create(tls, new(leaveOpen: true)), PipeWriter.Create(tls, new(leaveOpen: true)));
        connection.Transport = decrypted;
        await next(connection);
        await decrypted.Input.CompleteAsync();
        await decrypted.Output.CompleteAsync();
    }

    private sealed record DuplexPipe(PipeReader Input, PipeWriter Output) : IDuplexPipe;

    /// <summary>Presents both directions of a connection as the one stream that <see cref="SslStream"/> needs.</summary>
    private sealed class PipeStream(IDuplexPipe pipe) : Stream
    {
        private readonly Stream _input = pipe.Input.AsStream(leaveOpen: true);
        private readonly Stream _output = pipe.Output.AsStream(leaveOpen: true);

        public override bool CanRead => true;

        public override bool CanWrite => true;

        public override bool CanSeek => false;

        public override long Length => throw new NotSupportedException();

        public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            _input.ReadAsync(buffer, cancellationToken);

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            _output.WriteAsync(buffer, cancellationToken);

        public override Task FlushAsync(CancellationToken cancellationToken) => _output.FlushAsync(cancellationToken);

        public override int Read(byte[] buffer, int offset, int count) => _input.Read(buffer, offset, count);

        public override void Write(byte[] buffer, int offset, int count) => _output.Write(buffer, offset, count);

        public override void Flush() => _output.Flush();

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();
    }
}

/// <summary>The client certificate that the handshake of an HTTPS connection verified.</summary>
internal sealed record ClientCertificateFeature(X509Certificate2 Certificate);
