using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Security.Cryptography.X509Certificates;
using Coordination.Bench.Native;

namespace Coordination.Bench.Stubs;

/// <summary>A minimal server without a data tree. A single thread reads the requests, fsyncs the log and sends the replies.</summary>
internal sealed unsafe class EpollStub(StubLog log, bool fsyncs)
{
    private const long ListenerTag = -1;
    private const long TlsListenerTag = -2;
    private readonly Epoll _epoll = new();
    private readonly Dictionary<long, ReceivingLink> _links = [];

    /// <param name="certificateFile">A PEM file with a certificate and its key, to serve TLS on <paramref name="tlsPort"/> too.</param>
    public void Run(int port, int tlsPort, string? certificateFile)
    {
        var loop = new StubLoop(log, fsyncs);
        using X509Certificate2? certificate = certificateFile is null ? null : X509Certificate2.CreateFromPemFile(certificateFile);
        using Socket? tlsListener = certificate is null ? null : Listen(tlsPort, TlsListenerTag);
        using Socket listener = Listen(port, ListenerTag);
        listener.Blocking = false;
        Span<long> ready = stackalloc long[256];
        while (true)
        {
            int count = _epoll.Wait(ready, -1);
            for (int i = 0; i < count; i++)
            {
                if (ready[i] == ListenerTag)
                    Accept(listener);
                else if (ready[i] == TlsListenerTag)
                    AddTlsLink(tlsListener!.Accept(), new() { ServerCertificate = certificate }, loop);
                else if (!_links[ready[i]].Receive(loop))
                    Drop(ready[i]);
            }

            loop.EndIteration();
        }
    }

    private Socket Listen(int port, long tag)
    {
        var listener = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, port));
        listener.Listen(4096);
        _epoll.Watch((int)listener.Handle, tag);
        return listener;
    }

    private void AddTlsLink(Socket socket, SslServerAuthenticationOptions options, StubLoop loop)
    {
        _links[socket.Handle] = new TlsStubLink(socket, options);
        _epoll.Watch((int)socket.Handle, socket.Handle);

        // The session request can arrive with the end of the handshake, and epoll would then not report it.
        _links[socket.Handle].Receive(loop);
    }

    private void Accept(Socket listener)
    {
        while (TcpDescriptor.Accept((int)listener.Handle) is var accepted and >= 0)
        {
            _links[accepted] = new Link(accepted);
            _epoll.Watch(accepted, accepted);
        }
    }

    private void Drop(long tag)
    {
        _links.Remove(tag, out ReceivingLink? link);
        link?.Dispose();
    }

    private sealed class Link(int descriptor) : ReceivingLink
    {
        private readonly int _descriptor = descriptor;

        public override void Dispose()
        {
            _ = Libc.Close(_descriptor);
            base.Dispose();
        }

        protected override int? Read(Span<byte> buffer)
        {
            nint count;
            fixed (byte* start = buffer)
                count = Libc.Receive(_descriptor, start, buffer.Length, Libc.DontWait);
            return count < 0 && Marshal.GetLastPInvokeError() == Libc.Eagain ? null : Math.Max(0, (int)count);
        }

        protected override void Transmit(ReadOnlySpan<byte> bytes)
        {
            while (!bytes.IsEmpty)
            {
                nint sent;
                fixed (byte* start = bytes)
                    sent = Libc.Send(_descriptor, start, bytes.Length, Libc.DontWait | Libc.NoSignal);
                if (sent >= 0)
                    bytes = bytes[(int)sent..];
                else if (Marshal.GetLastPInvokeError() != Libc.Eagain)
                    return;
            }
        }
    }
}
