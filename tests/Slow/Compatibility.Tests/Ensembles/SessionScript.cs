using System.Globalization;
using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

/// <summary>Sends session-related requests to an ensemble, and records a transcript of the responses without their random parts.</summary>
internal sealed class SessionScript(ProcessEnsemble ensemble) : IDisposable
{
    private readonly List<RawClient> _clients = [];
    private readonly Dictionary<long, string> _names = [];

    public List<string> Protocol { get; } = [];

    public void Dispose() => _clients.ForEach(static client => client.Dispose());

    public void Note(string line) => Protocol.Add(line);

    /// <summary>Performs a handshake and records the response.</summary>
    public async Task<RawClient> ConnectAsync(
        string what, MemberProcess member, RawClient? earlier = null, bool? readOnly = false, byte[]? password = null, long seen = 0, int timeout = 8000)
    {
        RawClient client = await RawClient.DialAsync(member.Endpoint);
        _clients.Add(client);
        ConnectRequest request = new(
            0, seen, timeout, earlier?.Session.SessionId ?? 0, password ?? earlier?.Session.Password ?? new byte[16], readOnly);
        string answer;
        try
        {
            ConnectResponse response = await client.HandshakeAsync(request);
            answer = $"timeout {response.TimeoutMilliseconds}, {NameOf(response.SessionId, member)}, read-only {response.ReadOnly}";
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            answer = "closed";
        }

        Note($"{what}: {answer}");
        return client;
    }

    /// <summary>
    /// Tries to resume a session that has just ended. If Apache applies the session's close during the handshake, it also closes the new
    /// connection. The handshake is then retried.
    /// </summary>
    public async Task ConnectAfterEndAsync(string what, MemberProcess member, RawClient ended)
    {
        for (int attempt = 1; ; attempt++)
        {
            await ConnectAsync(what, member, ended);
            if (member.Kind != MemberKind.Apache || attempt == 20 || !Protocol[^1].EndsWith(": closed", StringComparison.Ordinal))
                return;
            Protocol.RemoveAt(Protocol.Count - 1);
        }
    }

    /// <summary>Sends a request, records the response, and returns the response's zxid, or 0 if there is none.</summary>
    public async Task<long> SendCommandAsync<T>(RawClient client, OpCode type, T request)
        where T : IJuteRecord<T>
    {
        try
        {
            RawReply reply = await client.CallAsync(type, request);
            Note($"  {type}: {reply.Header.Error}, {Describe(type, reply)}");
            return reply.Header.Zxid;
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            Note($"  {type}: closed");
            return 0;
        }
    }

    /// <summary>Sends a request, and also records how many transactions it caused.</summary>
    public async Task CountAsync<T>(RawClient client, MemberProcess member, OpCode type, T request)
        where T : IJuteRecord<T>
    {
        long before = await ZxidAsync(member);
        await SendCommandAsync(client, type, request);
        Note($"    {await ZxidAsync(member) - before} transactions");
    }

    /// <summary>Returns the last zxid that a member reports.</summary>
    public static async Task<long> ZxidAsync(MemberProcess member)
    {
        string line = (await member.SendCommandAsync("srvr")).Split('\n').First(static line => line.StartsWith("Zxid: 0x", StringComparison.Ordinal));
        return long.Parse(line["Zxid: 0x".Length..], NumberStyles.HexNumber, CultureInfo.InvariantCulture);
    }

    /// <summary>Waits until the server closes a connection, and records how many more bytes it sent.</summary>
    public async Task AwaitEndAsync(string what, RawClient client) => Note($"{what}: {(await client.ReadToEndAsync()).Length} bytes, then closed");

    /// <summary>Waits until a member's response to a four-letter command contains <paramref name="answer"/>.</summary>
    public static Task AssertResponseAsync(MemberProcess member, string word, string answer) => Eventually.HoldsAsync(
        async () =>
        {
            try
            {
                return (await member.SendCommandAsync(word)).Contains(answer, StringComparison.Ordinal);
            }
            catch (Exception e) when (e is SocketException or IOException)
            {
                return false;
            }
        },
        member.ToString);

    public async Task<(MemberProcess Leader, MemberProcess Follower)> RolesAsync()
    {
        MemberProcess leader = await ensemble.ServesAsync(TestContext.Current.CancellationToken);
        return (leader, ensemble.Members.First(member => member != leader));
    }

    private string NameOf(long id, MemberProcess member)
    {
        if (id == 0)
            return "no session";
        if (!_names.TryGetValue(id, out string? name))
            _names.Add(id, name = $"session {_names.Count + 1} {(id >> 56 == member.Id ? "of this member" : "of another member")}");
        return name;
    }

    private string Describe(OpCode type, RawReply reply) => reply.Header.Error != ErrorCode.Ok ? $"{reply.Body.Length} bytes" : type switch
    {
        OpCode.Create => reply.As<CreateResponse>().Path,
        OpCode.Exists => $"owned by {(reply.As<ExistsResponse>().Stat.EphemeralOwner is not 0 and var owner ? _names.GetValueOrDefault(owner, "an unknown session") : "no session")}",
        OpCode.Multi => string.Join(' ', reply.As<MultiResponse>().Results.Select(static result => $"{result.Type} {result.Error}")),
        _ => $"{reply.Body.Length} bytes",
    };
}
