using System.Buffers;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Coordination.Protocol;
using Coordination.Server.Diagnostics;
using Coordination.Server.Network;
using Coordination.Server.Threading;
using Coordination.Testing;

namespace Coordination.Server.Tests.Network.Security;

/// <summary>
/// Runs the security handshake between a learner (server 1) and a leader (server 2) over loopback, with unresolvable host names.
/// </summary>
internal sealed class PeerPair : IDisposable
{
    public PeerPair()
    {
        QuorumConfiguration members = QuorumConfiguration.Parse(
            "server.1=zk1.test.invalid:1:2\nserver.2=zk2.test.invalid:3:4\nserver.3=zk3.test.invalid:5:6");
        Learner.Ensemble.Members = Leader.Ensemble.Members = members;
    }

    public TestAuthority Authority { get; } = new();

    public CoordinationServerOptions Learner { get; } = new();

    public CoordinationServerOptions Leader { get; } = new();

    public MemberLog Log { get; } = new();

    /// <summary>The server id that the learner claims in its first packet.</summary>
    public long ClaimedId { get; set; } = 1;

    public string LearnerError { get; private set; } = "";

    public static X509Certificate2 Issue(TestAuthority authority, string name, string? use = null, int until = 10) => authority.Issue(
        "CN=member",
        request =>
        {
            SubjectAlternativeNameBuilder names = new();
            if (IPAddress.TryParse(name, out IPAddress? address))
                names.AddIpAddress(address);
            else
                names.AddDnsName(name);
            request.CertificateExtensions.Add(names.Build());
        },
        use,
        from: -5,
        until);

    public PeerPair WithTls()
    {
        foreach ((CoordinationServerOptions options, int id) in new[] { (Learner, 1), (Leader, 2) })
        {
            options.QuorumTls.Enabled = true;
            options.QuorumTls.Certificate = Issue(Authority, $"zk{id}.test.invalid");
            options.QuorumTls.TrustedRoots.Add(Authority.Root);
        }

        return this;
    }

    public PeerPair WithSasl()
    {
        foreach (QuorumSaslOptions sasl in new[] { Learner.QuorumSasl, Leader.QuorumSasl })
            (sasl.Enabled, sasl.RequireOutgoing, sasl.RequireIncoming, sasl.UserName, sasl.Password) = (true, true, true, "peer", "canary");
        return this;
    }

    public PeerSecurity Create(CoordinationServerOptions options, TimeProvider? time = null) =>
        PeerSecurity.Create(options, new ServerLog(Log.CreateLogger("test"), new MonotonicClock(TimeProvider.System)), time ?? TimeProvider.System);

    /// <summary>Returns whether the leader admits the learner. If so, checks that the learner's first packet arrives intact.</summary>
    public async Task<bool> ConnectsAsync(PeerSecurity? leader = null)
    {
        using CancellationTokenSource limit = new(Hang.Limit);
        (Socket outgoing, Socket incoming) = await ConnectSocketsAsync();
        byte[] packet = FirstPacket(ClaimedId);
        Task learner = LearnAsync(Create(Learner), outgoing, packet, limit.Token);
        try
        {
            await using Stream accepted = await (leader ?? Create(Leader)).AcceptAsync(incoming, limit.Token);
            var received = new byte[packet.Length];
            await accepted.ReadExactlyAsync(received, limit.Token);
            Assert.Equal(packet, received);
            return true;
        }
        catch (IOException)
        {
            return false;
        }
        finally
        {
            await learner;
        }
    }

    /// <summary>Asserts that the learner is not admitted, that one side explains why, and that neither reveals a password.</summary>
    public async Task AssertRejectedAsync(string explanation)
    {
        Assert.False(await ConnectsAsync());
        string output = $"{Log}\n{LearnerError}";
        Assert.True(output.Contains(explanation, StringComparison.Ordinal), output);
        Assert.DoesNotContain("canary", output, StringComparison.Ordinal);
    }

    public static async Task<(Socket Outgoing, Socket Incoming)> ConnectSocketsAsync()
    {
        using Socket listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        Socket outgoing = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await outgoing.ConnectAsync(listener.LocalEndPoint!);
        return (outgoing, await listener.AcceptAsync());
    }

    public void Dispose()
    {
        Authority.Dispose();
        Log.Dispose();
    }

    private static byte[] FirstPacket(long id)
    {
        ArrayBufferWriter<byte> bytes = new();
        JuteWriter writer = new(bytes);
        QuorumPacketWriter.WriteLearnerInfo(ref writer, isObserver: false, 1, new LearnerInfo(id, LearnerInfo.ApacheVersion, 0));
        writer.Flush();
        return bytes.WrittenSpan.ToArray();
    }

    private async Task LearnAsync(PeerSecurity security, Socket socket, byte[] packet, CancellationToken cancellationToken)
    {
        try
        {
            await using Stream stream = await security.ConnectAsync(socket, 2, cancellationToken);
            await stream.WriteAsync(packet, cancellationToken);
            await stream.CopyToAsync(Stream.Null, cancellationToken);
        }
        catch (IOException e)
        {
            LearnerError = e.Message;
        }
    }
}
