using System.Collections.Concurrent;
using System.Net;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>
/// Ends another client's session on any server by resuming and then closing it. The session password comes from the handshake that a proxy
/// recorded.
/// </summary>
internal sealed class SessionEnder
{
    private readonly string _server;
    private readonly ConcurrentDictionary<long, byte[]> _passwords = new();

    /// <summary>Records the session passwords that pass through a proxy in front of the server.</summary>
    public SessionEnder(string server, FaultProxy proxy)
    {
        _server = server;
        proxy.Filter = Learn;
    }

    /// <summary>Ends a session on the server. The task can complete before the session's client notices.</summary>
    public async Task EndAsync(long session)
    {
        while (true)
        {
            try
            {
                using RawClient thief = await RawClient.ConnectAsync(IPEndPoint.Parse(_server), 10_000, session, _passwords[session]);
                if (thief.Session.SessionId == 0)
                    return;
                await thief.CallAsync(OpCode.CloseSession, default(EmptyRecord));
            }
            catch (IOException)
            {
                // Either the server closed the connection or the client reclaimed its session. The next handshake shows which happened.
            }
        }
    }

    private FrameVerdict Learn(ProxiedFrame frame)
    {
        if (frame is { Direction: FrameDirection.ToClient, Number: 1 })
        {
            ConnectResponse response = RawClient.ReadRecord<ConnectResponse>(frame.Body.Span);
            _passwords[response.SessionId] = response.Password!;
        }

        return FrameVerdict.Forward;
    }
}
