using System.Net;
using System.Net.Sockets;

namespace Coordination.Server.Tests.Network.Ensemble;

/// <summary>An address whose family the kernel does not support, as can happen with IPv6. Creating a socket for it fails.</summary>
internal sealed class UnknownEndPoint() : IPEndPoint(IPAddress.Loopback, 0)
{
    public override AddressFamily AddressFamily => AddressFamily.AppleTalk;
}
