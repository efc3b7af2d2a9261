using System.Net;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Differential.Scripts;

/// <summary>Runs each client action on both Apache's server and Coordination's, and compares the results.</summary>
internal sealed class ServerPair : IAsyncDisposable
{
    private static readonly ServerProcessOptions Options = new()
    {
        // A high minimum timeout keeps a session on one server from expiring while the test reads from the other.
        Configuration = new Dictionary<string, string> { ["minSessionTimeout"] = "10000" },
        SystemProperties = new Dictionary<string, string>
        {
            ["zookeeper.forceSync"] = "no",
            ["zookeeper.enforceQuota"] = "true",
            ["znode.container.checkIntervalMs"] = "100000000",
        },
    };

    private static readonly ScriptRequest Ping = new(OpCode.Ping);

    private readonly ApacheServer _apache;
    private readonly CoordinationProcess _coordination;
    private readonly ServerSide _apacheSide;
    private readonly ServerSide _coordinationSide;
    private readonly HashSet<long> _coordinationClosings = [];
    private IdMapping _correspondence = new();
    private int _scripts;

    // Only Coordination's server allows a write that frees space above a quota. The trees then differ, which ends the script.
    private bool _hasDiverged;

    private ServerPair(ApacheServer apache, CoordinationProcess own)
    {
        _apache = apache;
        _coordination = own;
        _apacheSide = new ServerSide(IPEndPoint.Parse(apache.ConnectionString));
        _coordinationSide = new ServerSide(IPEndPoint.Parse(own.ConnectionString));
    }

    /// <summary>The number of requests and handshakes so far.</summary>
    public long Operations { get; private set; }

    public long Events { get; private set; }

    /// <summary>How often both servers returned each error code.</summary>
    public Dictionary<ErrorCode, int> Codes { get; } = [];

    /// <summary>The number of znodes compared at the end of the scripts.</summary>
    public long Znodes { get; private set; }

    public static async Task<ServerPair> StartAsync(CancellationToken cancellationToken)
    {
        ApacheServer apache = await ApacheServer.StartAsync(Options, cancellationToken);
        try
        {
            return new ServerPair(apache, await CoordinationProcess.StartAsync(Options, cancellationToken));
        }
        catch
        {
            await apache.DisposeAsync();
            throw;
        }
    }

    /// <summary>Runs a script and compares the resulting trees.</summary>
    /// <exception cref="DifferenceException">The servers differ.</exception>
    public void Execute(Script script)
    {
        _correspondence = new IdMapping();
        _coordinationClosings.Clear();
        _hasDiverged = false;
        _apacheSide.Root = _coordinationSide.Root = $"/l{++_scripts:d5}";
        try
        {
            Settle(script);
            foreach (ScriptStep step in script.Steps.TakeWhile(_ => !_hasDiverged))
                Do(step);
            if (_hasDiverged)
                Abandon();
            else
                Finish(script.ScriptKind);
        }
        catch
        {
            Abandon();
            throw;
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        _apacheSide.Dispose();
        _coordinationSide.Dispose();
        await _apache.DisposeAsync();
        await _coordination.DisposeAsync();
    }

    private void Abandon()
    {
        _apacheSide.Abandon();
        _coordinationSide.Abandon();
    }

    private void Settle(Script script)
    {
        if (!_apacheSide.IsConnected(ServerSide.Walker))
        {
            Do(new Handshake(ServerSide.Walker, HandshakeKind.Return));
            Do(new Pipeline(ServerSide.Walker, [ScriptRequests.WalkerAuth]));
        }

        Do(new Pipeline(ServerSide.Walker, [.. ScriptRequests.Preparations(script.ScriptKind)]));
    }

    /// <summary>Closes all sessions, so that no notification stays unread, and compares the trees.</summary>
    private void Finish(ScriptKind scriptKind)
    {
        for (int client = 0; client < Script.Sessions; client++)
        {
            if (_apacheSide.HasSession(client))
                Do(new Pipeline(client, [ScriptRequests.Close]));
        }

        Walk("~");
        if (scriptKind == ScriptKind.Limited)
            Walk("!");
        if (_correspondence.Disorder() is { } disorder)
            throw new DifferenceException(disorder);
    }

    private void Walk(string top)
    {
        List<string> level = [top];
        while (level.Count > 0)
        {
            List<string> next = [];
            foreach (string[] some in level.Chunk(50))
            {
                ScriptRequest[] requests = [.. some.SelectMany(ScriptRequests.Inspect)];
                List<Observation> seen = Do(new Pipeline(ServerSide.Walker, requests));
                Znodes += some.Length;
                next.AddRange(
                    from reply in seen
                    where reply.Request is { Operation: OpCode.GetChildren2 } && ResponseFields.ErrorOf(reply) == ErrorCode.Ok
                    from name in RawReply.Parse(reply.Frame).As<GetChildren2Response>().Children ?? []
                    select $"{reply.Request!.Parts[0]}/{name}");
            }

            level = next;
        }
    }

    private List<Observation> Do(ScriptStep step)
    {
        // Connect a disconnected client before its step. A client that has no session yet can only open a new one.
        bool connected = _apacheSide.IsConnected(step.Session);
        if (step is Pipeline && !connected)
            Do(new Handshake(step.Session, HandshakeKind.Return));
        if (step is Handshake { Kind: not HandshakeKind.Return } && !_apacheSide.HasSession(step.Session))
            step = new Handshake(step.Session, HandshakeKind.Return);

        // Read pending data before a step that may close the connection, because a TCP reset would discard that data.
        if (connected
            && step is Handshake { Kind: HandshakeKind.Takeover or HandshakeKind.WrongPassword } or Pipeline { MayEndConnection: true })
            Do(new Pipeline(step.Session, [Ping]));

        _apacheSide.Begin(step, age => _correspondence.ZxidOfAge(age).Apache);
        _coordinationSide.Begin(step, age => _correspondence.ZxidOfAge(age).Coordination);
        Operations += step is Pipeline pipeline ? pipeline.Requests.Count : 1;

        List<Observation> fromApache = _apacheSide.Finish(step);
        List<Observation> fromCoordination = _coordinationSide.Finish(step);
        _hasDiverged = ScriptDifference.IsFreeingWrite(fromApache, fromCoordination);
        if (_hasDiverged)
            return fromApache;
        if (!ScriptDifference.IsForgottenConnection(step, fromApache, fromCoordination) && Compare(fromApache, fromCoordination) is { } difference)
            throw new DifferenceException($"{step}\n{difference}\nApache saw\n  {Text(fromApache)}\nwe saw\n  {Text(fromCoordination)}");
        return fromApache;
    }

    private static string Text(List<Observation> seen) => string.Join("\n  ", seen);

    private string? Compare(List<Observation> fromApache, List<Observation> fromCoordination)
    {
        _coordinationClosings.UnionWith(from seen in fromCoordination where seen.Request is { Operation: OpCode.CloseSession } select ZxidOf(seen));
        for (int i = 0; i < Math.Max(fromApache.Count, fromCoordination.Count); i++)
        {
            Observation? apacheItem = i < fromApache.Count ? fromApache[i] : null;
            Observation? coordinationItem = i < fromCoordination.Count ? fromCoordination[i] : null;
            if (ScriptDifference.IsAuthCutShort(apacheItem, coordinationItem) && i + 2 == fromCoordination.Count)
                return null;
            if (apacheItem?.Kind != coordinationItem?.Kind)
                return $"item {i}: {apacheItem} / {coordinationItem}";
            if (apacheItem!.Kind != ObservationKind.Event)
            {
                if (!SameResponse(apacheItem, coordinationItem!))
                    return $"item {i}:\n  Apache {apacheItem}\n  ours   {coordinationItem}";
                continue;
            }

            Events++;
            int run = LengthOfClosing(fromCoordination, i);
            if (run > 1)
            {
                if (!SameEvents(fromApache, fromCoordination, i, run))
                    return $"events {i} to {i + run - 1} of a closed session";
                Events += run - 1;
                i += run - 1;
            }
            else if (!_correspondence.Same(ResponseFields.Decode(apacheItem), ResponseFields.Decode(coordinationItem!)))
            {
                return $"item {i}:\n  Apache {apacheItem}\n  ours   {coordinationItem}";
            }
        }

        return null;
    }

    private bool SameResponse(Observation fromApache, Observation fromCoordination)
    {
        if (_correspondence.Same(ResponseFields.Decode(fromApache), ResponseFields.Decode(fromCoordination, asOld: true)))
        {
            if (fromCoordination.Kind == ObservationKind.Reply)
                Codes[ResponseFields.ErrorOf(fromCoordination)] = Codes.GetValueOrDefault(ResponseFields.ErrorOf(fromCoordination)) + 1;
            return true;
        }

        if (fromApache.Kind != ObservationKind.Reply || ScriptDifference.Met(fromApache, fromCoordination) is not { } met)
            return false;
        if (!met.OneTakesAZxid)
            return _correspondence.SameZxid(ZxidOf(fromApache), ZxidOf(fromCoordination));

        _correspondence.AddSurplus(ZxidOf(fromApache), ZxidOf(fromCoordination));
        return true;
    }

    /// <summary>
    /// Counts the consecutive notifications caused by closing one session. Their order is ignored, because Apache deletes ephemerals in
    /// hash order.
    /// </summary>
    private int LengthOfClosing(List<Observation> fromCoordination, int from)
    {
        int to = from;
        long zxid = ZxidOf(fromCoordination[from]);
        while (to < fromCoordination.Count && fromCoordination[to].Kind == ObservationKind.Event && ZxidOf(fromCoordination[to]) == zxid)
            to++;
        return _coordinationClosings.Contains(zxid) ? to - from : 1;
    }

    private static bool SameEvents(List<Observation> fromApache, List<Observation> fromCoordination, int from, int count) =>
        from + count <= fromApache.Count && Sorted(fromApache, from, count).SequenceEqual(Sorted(fromCoordination, from, count));

    private static IEnumerable<string> Sorted(List<Observation> seen, int from, int count) => seen.GetRange(from, count)
        .Select(static item => $"{item.Kind} {Convert.ToHexStringLower(item.Frame.AsSpan(ReplyHeader.Size))}")
        .Order(StringComparer.Ordinal);

    private static long ZxidOf(Observation seen) => new JuteReader(seen.Frame).Read<ReplyHeader>().Zxid;
}

/// <summary>Thrown when the two servers behave differently.</summary>
internal sealed class DifferenceException(string message) : Exception(message);
