using System.CommandLine;
using System.Diagnostics;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Capacity;

/// <summary>The baseline for a handshake: a mutual <see cref="SslStream"/> handshake, one read and one write.</summary>
internal static class BareTlsServer
{
    private const string Name = "bare-server";

    /// <summary>Starts the server in its own process, with the certificates in a member's folder.</summary>
    public static ServerProcess Launch(string member) => ServerProcess.Launch(
        Name, Directory.CreateTempSubdirectory("coordination-bench-bare-").FullName, ServerProcess.FreePort(),
        port => new ProcessStartInfo("dotnet", [typeof(BareTlsServer).Assembly.Location, "fleet", Name, $"{port}", member]));

    public static Command Command()
    {
        (Argument<int> port, Argument<string> member) = (new("port"), new("member"));
        var command = new Command(Name) { port, member };
        command.Hidden = true;
        command.SetAction((arguments, stop) => RunAsync(arguments.GetValue(port), arguments.GetValue(member)!, stop));
        return command;
    }

    private static async Task RunAsync(int port, string member, CancellationToken stop)
    {
        using var certificate = X509Certificate2.CreateFromPemFile(Path.Combine(member, "member.pem"));
        SslServerAuthenticationOptions options = new()
        {
            ServerCertificateContext = SslStreamCertificateContext.Create(certificate, null, offline: true),
            ClientCertificateRequired = true,
            CertificateChainPolicy = new()
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                CustomTrustStore = { X509CertificateLoader.LoadCertificateFromFile(Path.Combine(member, "clients-ca.pem")) },
                RevocationMode = X509RevocationMode.NoCheck,
            },
        };
        using TcpListener listener = new(IPAddress.Loopback, port);
        listener.Start();
        while (true)
            _ = ServeAsync(await listener.AcceptSocketAsync(stop), options, stop);
    }

    private static async Task ServeAsync(Socket socket, SslServerAuthenticationOptions options, CancellationToken stop)
    {
        socket.NoDelay = true;
        await using SslStream tls = new(new NetworkStream(socket, ownsSocket: true));
        await tls.AuthenticateAsServerAsync(options, stop);
        var request = new byte[4];
        await tls.ReadExactlyAsync(request, stop);
        if (request.AsSpan().SequenceEqual("ruok"u8))
            await tls.WriteAsync("imok"u8.ToArray(), stop);
    }
}
