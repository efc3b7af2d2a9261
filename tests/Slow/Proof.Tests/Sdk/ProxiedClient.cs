using System.Collections.Concurrent;
using System.Text;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Proof.Tests.Sdk;

/// <summary>A real-time client that reaches each member through a proxy of its own.</summary>
internal sealed class ProxiedClient : IAsyncDisposable
{
    public ProxiedClient(EmbeddedEnsemble ensemble)
    {
        Proxies = [.. ensemble.Members.Select(static member => FaultProxy.Start(member.ConnectionString))];
        Client = CoordinationClient.Create(
            string.Join(',', Proxies.Select(static proxy => proxy.ConnectionString)),
            static options => (options.SessionTimeout, options.OperationTimeout) = (TimeSpan.FromSeconds(4), Hang.Limit));
    }

    public CoordinationClient Client { get; }

    public List<FaultProxy> Proxies { get; }

    /// <summary>Breaks the connection at the next matching request, or at its successful reply, and refuses connections until healed.</summary>
    public Task LoseAsync(FrameDirection direction, OpCode type, string prefix)
    {
        TaskCompletionSource lost = new(TaskCreationOptions.RunContinuationsAsynchronously);
        ConcurrentDictionary<int, bool> matches = [];
        byte[] path = Encoding.UTF8.GetBytes(prefix);
        Proxies.ForEach(proxy => proxy.Filter = Decide);
        return lost.Task;

        FrameVerdict Decide(ProxiedFrame frame)
        {
            if (frame.Number == 1 || lost.Task.IsCompleted || !Matches(frame) || frame.Direction != direction)
                return FrameVerdict.Forward;

            Proxies.ForEach(static proxy => proxy.RefusesConnections = true);
            lost.TrySetResult();
            return FrameVerdict.Cut;
        }

        bool Matches(ProxiedFrame frame)
        {
            var reader = new JuteReader(frame.Body.Span);
            if (frame.Direction == FrameDirection.ToClient)
                return ReplyHeader.Read(ref reader) is { Error: ErrorCode.Ok } reply && matches.GetValueOrDefault(reply.Xid);

            RequestHeader request = RequestHeader.Read(ref reader);
            return matches[request.Xid] = request.Type == type && frame.Body.Span.IndexOf(path) >= 0;
        }
    }

    public void Heal()
    {
        foreach (FaultProxy proxy in Proxies)
        {
            (proxy.Filter, proxy.RefusesConnections) = (null, false);
            proxy.Heal();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Client.DisposeAsync();
        foreach (FaultProxy proxy in Proxies)
            await proxy.DisposeAsync();
    }
}
