using System.Net;
using System.Net.Sockets;

namespace Coordination.Testing;

/// <summary>
/// Finds ports for programs that cannot bind port 0. The ports are below the ephemeral range. Each test process has its own block of ports,
/// and uses all of them before it reuses one. An unrelated program can still take a port first, so callers should retry with another port.
/// </summary>
public static class LoopbackPort
{
    /// <summary>The maximum number of ports to try when starting a server.</summary>
    public const int Attempts = 5;

    private const int First = 10_000;
    private const int BlockSize = 1_000;
    private const int Blocks = 22;

    private static readonly Lock Gate = new();

    // The socket that locks the port block stays open until the process exits, and the operating system then releases it.
    private static readonly (int Start, Socket? Claim) Block = ClaimBlock();
    private static int _next;

    /// <summary>Returns a free port of 127.0.0.1. Other tests do not take it, even while the server that uses it is down.</summary>
    public static int Free()
    {
        lock (Gate)
        {
            for (int i = 0; i < BlockSize; i++)
            {
                int port = Block.Start + _next;
                _next = (_next + 1) % BlockSize;
                if (IsFree(port))
                    return port;
            }
        }

        throw new InvalidOperationException($"None of the ports {Block.Start} to {Block.Start + BlockSize - 1} is free.");
    }

    public static int[] Free(int count) => [.. Enumerable.Range(0, count).Select(static _ => Free())];

    /// <summary>Skips the running test on a machine without the IPv6 loopback address, as in some containers.</summary>
    public static void RequireIPv6()
    {
        try
        {
            using Socket socket = new(AddressFamily.InterNetworkV6, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(IPAddress.IPv6Loopback, 0));
        }
        catch (SocketException e)
        {
            throw new PlatformNotSupportedException(Peers.SkipToken + "This machine has no IPv6 loopback address.", e);
        }
    }

    /// <summary>
    /// Claims a block of ports by binding an abstract Unix socket, which acts as a lock between processes. If all blocks are taken, two
    /// processes share one.
    /// </summary>
    private static (int Start, Socket? Claim) ClaimBlock()
    {
        int first = Random.Shared.Next(Blocks);

        // Only Linux has abstract Unix sockets. Elsewhere the block is chosen at random.
        for (int i = 0; i < Blocks && OperatingSystem.IsLinux(); i++)
        {
            int block = (first + i) % Blocks;
            var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            try
            {
                socket.Bind(new UnixDomainSocketEndPoint($"\0coordination-test-ports-{block}"));
                return (First + (block * BlockSize), socket);
            }
            catch (SocketException)
            {
                socket.Dispose();
            }
        }

        return (First + (first * BlockSize), null);
    }

    private static bool IsFree(int port)
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
