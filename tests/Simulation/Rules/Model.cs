using System.Runtime.InteropServices;
using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Simulation.Clients;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Rules;

/// <summary>
/// The reference model for responses and trees. It applies client requests in commit order and compares each result with the leader's
/// transaction.
/// </summary>
internal sealed class Model(SimulatedCluster cluster)
{
    private readonly Dictionary<(long Session, int Xid), Request> _requests = [];
    private readonly Dictionary<long, ModelSession> _sessions = [];
    private readonly HashSet<long> _localSessions = [];

    // The last applied request of each session.
    private readonly Dictionary<long, Request> _latest = [];

    // The queue entries of each session.
    private readonly Dictionary<long, List<Request>> _entries = [];

    // The last zxid at which a leader refused a forwarded parent of each session.
    private readonly Dictionary<long, long> _refusedParents = [];

    public ModelTree Tree { get; } = new(cluster.Plan.Features, cluster.Probes);

    /// <summary>The highest zxid that any client has seen in a response.</summary>
    public long LastSeenZxid { get; set; }

    /// <summary>Records a write before its client sends it.</summary>
    public void Register(Request request)
    {
        _requests.Add((request.Session, request.Xid), request);
        if (request.Entry is not null)
            (CollectionsMarshal.GetValueRefOrAddDefault(_entries, request.Session, out _) ??= []).Add(request);
    }

    /// <summary>The time at which a client sent the write; null if no client sent it.</summary>
    public long? SentAt((long Session, int Xid) request) => _requests.GetValueOrDefault(request)?.SentAt;

    /// <summary>Records a local session. Local sessions are opened without a transaction.</summary>
    public void RegisterLocal(long session) => _localSessions.Add(session);

    /// <summary>Returns a session; null if no transaction has opened it.</summary>
    public ModelSession? Session(long id) => _sessions.GetValueOrDefault(id);

    /// <summary>The open sessions and their timeouts, in order of id.</summary>
    public IEnumerable<(long Id, int Timeout)> LivingSessions => _sessions
        .Where(static session => session.Value.ClosedBy == 0)
        .OrderBy(static session => session.Key)
        .Select(static session => (session.Key, session.Value.Timeout));

    public void Apply(in Transaction transaction)
    {
        TransactionHeader header = transaction.Header;
        Tree.Begin();
        switch (transaction.Record)
        {
            case CreateSessionTransaction when _sessions.ContainsKey(header.SessionId) && _localSessions.Contains(header.SessionId):
                // A server upgrades a local session again if it cannot know whether an earlier leader committed the first upgrade.
                cluster.Probes.Hit("session-upgraded-twice");
                return;
            case CreateSessionTransaction create:
                if (_localSessions.Contains(header.SessionId))
                    cluster.Probes.Hit("session-upgraded");
                if (!_sessions.TryAdd(header.SessionId, new ModelSession(header.Zxid.Value, create.TimeoutMilliseconds)))
                    throw new ViolationException("N4", $"{header.Zxid} opens session 0x{header.SessionId:x} again");
                return;
            case CloseSessionTransaction close:
                Close(header, close);
                return;
            case DeleteTransaction { Type: OpCode.DeleteContainer } reaped:
                Reap(header, reaped.Path);
                return;
            case MultiTransaction idle when header.SessionId == 0:
                foreach (DeleteTransaction delete in idle.Records.Cast<DeleteTransaction>())
                    Reap(header, delete.Path);
                cluster.Probes.Hit("idle-parents-deleted");
                return;
            case SetDataTransaction { Path: "/zookeeper" } when header.SessionId == 0:
                cluster.Rules.Integrity.IdentityChosen(header.Zxid);
                return;
            case ErrorTransaction when header.SessionId == 0:
                return;
            case ErrorTransaction { Code: ErrorCode.SessionMoved } when header.Cxid == WellKnownXid.Notification:
                cluster.Probes.Hit("session-moved");
                return;
            case ErrorTransaction or CreateTransaction when header.Cxid == QueueEntry.Xid:
                ApplyForwardedParent(transaction);
                return;
        }

        ApplyRequest(transaction);
    }

    private void ApplyRequest(in Transaction transaction)
    {
        TransactionHeader header = transaction.Header;
        Request request = Find(header);
        request.Zxid = header.Zxid.Value;
        if (request.Zxid <= request.After)
            throw new ViolationException("D1", $"{request} got zxid {header.Zxid}, but was sent after a client saw {new Zxid(request.After)}");
        if (transaction.Record is ErrorTransaction { Code: ErrorCode.SessionExpired or ErrorCode.SessionMoved or ErrorCode.NotReadOnly } refused
            && (refused.Code != ErrorCode.NotReadOnly || cluster.Faults.HaveFilledDisk))
        {
            Refuse(request, refused.Code);
            return;
        }

        // Under an Apache leader, a follower that serves observers returns BadArguments for late writes of a session that has moved. This
        // can even affect a write sent to the client's current server, because a late handshake may have moved the session back to a
        // previous server.
        if (transaction.Record is ErrorTransaction { Code: ErrorCode.BadArguments } && cluster.Plan.ObserverMasters && cluster.Plan.Kinds.Apache != 0)
        {
            Refuse(request, ErrorCode.BadArguments);
            return;
        }

        if (Session(request.Session) is { } session ? session.ClosedBy != 0 : !_localSessions.Contains(request.Session))
            throw new ViolationException("N2", $"{header.Zxid} is a write of session 0x{request.Session:x}, which has ended");
        KeepOrder(request);
        Tree.Quotas?.Begin(request.Zxid, transaction.Record);
        if (request.Entry is { } entry && CreatesOf(request, entry) is [_, _, ..] creates)
        {
            Enter(request, creates, transaction);
            return;
        }

        long bytesBefore = Tree.MemoryBytes;
        if (request.Change is { } change)
            request.Outcome = ChangeMembers(change, header.Zxid, transaction.Record);
        else
            CarryOut(request, request.Parts, header.Zxid.Value, header.Time);
        if (cluster.Rules.Memory is { } memory && MemoryRules.RefusedPart(transaction.Record) is >= 0 and var part)
        {
            memory.Refused(request, bytesBefore);
            TakeBack(request, part);
        }

        Compare(request, transaction.Record);
    }

    /// <summary>Returns the creates of an entry's missing parents, and then its own.</summary>
    private MultiOperation[] CreatesOf(Request request, in QueueEntry entry)
    {
        List<MultiOperation> creates = [ToPart(request)];
        for (string path = ModelTree.ParentOf(request.Path); creates.Count <= entry.Parents && !Tree.History(path).Present.Exists; path = ModelTree.ParentOf(path))
            creates.Insert(0, new(OpCode.CreateContainer, path, [], Acl.Open, CreateMode.Container));
        return [.. creates];
    }

    private void Enter(Request request, MultiOperation[] creates, in Transaction transaction)
    {
        // An error does not show which create a limit has rejected. An Apache leader ignores the record of a request that was resent to it.
        if (transaction.Record is ErrorTransaction { Code: var code } && code switch
        {
            ErrorCode.NoNode => Tree.Quotas is not null || cluster.Rules.Memory is not null
                || (!cluster.Plan.Kinds.AreAllCurrent && MayLackForwardedParents(request)),
            ErrorCode.QuotaExceeded => Tree.Quotas is not null,
            _ => false,
        })
        {
            request.Outcome = new Outcome(code);
            return;
        }

        CarryOut(request, creates, transaction.Header.Zxid.Value, transaction.Header.Time);
        request.Outcome = request.PartOutcomes![^1] is { Error: not ErrorCode.RuntimeInconsistency } own ? own : new Outcome(ErrorCode.NoNode);
        Compare(request, transaction.Record);
        if (transaction.Record is MultiTransaction)
            cluster.Probes.Hit("entry-created-parents");
    }

    /// <summary>Applies the create of a parent that a follower sends ahead of an entry, because its leader lacks the extension.</summary>
    private void ApplyForwardedParent(in Transaction transaction)
    {
        TransactionHeader header = transaction.Header;
        Request[] inFlight = [.. (_entries.GetValueOrDefault(header.SessionId) ?? []).Where(static entry => entry.Zxid == 0)];
        if (inFlight.Length == 0 || cluster.Plan.Kinds.AreAllCurrent)
            throw new ViolationException("D1", $"{header.Zxid} of session 0x{header.SessionId:x} is for a parent that no entry needs");

        // An error does not name its path, and no client receives it.
        if (transaction.Record is not CreateTransaction create)
        {
            if (transaction.Record is not ErrorTransaction { Code: ErrorCode.NodeExists or ErrorCode.NoNode })
                _refusedParents[header.SessionId] = header.Zxid.Value;
            cluster.Probes.Hit("forwarded-parent-failed");
            return;
        }

        if (Session(header.SessionId) is not { ClosedBy: 0 })
            throw new ViolationException("N2", $"{header.Zxid} is a write of session 0x{header.SessionId:x}, which has ended");
        if (create.Type != OpCode.CreateContainer || !Array.Exists(inFlight, entry => NamesParent(entry, create.Path)))
            throw new ViolationException("D1", $"{header.Zxid} creates {create.Path}, which is not a container that an entry in flight names");
        Tree.Quotas?.Begin(header.Zxid.Value, create);
        Outcome outcome = Tree.Create(header.Zxid.Value, header.Time, header.SessionId, create.Path, [], CreateMode.Container, part: 0);
        if (outcome.Error != ErrorCode.Ok)
            throw new ViolationException("D1", $"{header.Zxid} creates {create.Path}, which should fail with {outcome.Error}");
        cluster.Probes.Hit("forwarded-parent-created");
    }

    /// <summary>Whether a parent can be missing although the follower has sent a create for each one that the entry names.</summary>
    private bool MayLackForwardedParents(Request entry)
    {
        for (string path = ModelTree.ParentOf(entry.Path); path != "/"; path = ModelTree.ParentOf(path))
        {
            if (!NamesParent(entry, path) || Tree.History(path).FirstAfter(entry.After, NodeChange.Deleted) != 0)
                return true;
        }

        return _refusedParents.GetValueOrDefault(entry.Session) > entry.After;
    }

    private static bool NamesParent(Request entry, string path) =>
        entry.Path.StartsWith(path + "/", StringComparison.Ordinal) && entry.Path.Count('/') - path.Count('/') <= entry.Entry!.Value.Parents;

    private void TakeBack(Request request, int refusedPart)
    {
        Tree.RollBack();
        request.Outcome = new Outcome(ErrorCode.NotReadOnly);
        for (int i = refusedPart; i < request.PartOutcomes?.Length; i++)
            request.PartOutcomes[i] = i == refusedPart ? request.Outcome : new Outcome(ErrorCode.RuntimeInconsistency);
    }

    /// <summary>Checks that a late request from an abandoned connection is not applied after a newer request of its session.</summary>
    private void KeepOrder(Request request)
    {
        if (_latest.TryGetValue(request.Session, out Request? newer) && newer.Xid > request.Xid)
            throw new ViolationException("N4", $"{request} committed at {new Zxid(request.Zxid)}, after the newer {newer} at {new Zxid(newer.Zxid)}");
        _latest[request.Session] = request;
    }

    private Request Find(in TransactionHeader header)
    {
        if (!_requests.TryGetValue((header.SessionId, header.Cxid), out Request? request))
            throw new ViolationException("D1", $"{header.Zxid} of session 0x{header.SessionId:x} xid {header.Cxid} matches no request");
        if (request.Zxid != 0)
            throw new ViolationException("N4", $"{request} was executed at {new Zxid(request.Zxid)} and again at {header.Zxid}");
        if (request.IsRefused)
            throw new ViolationException("D1", $"{request} was rejected for lack of space, but committed at {header.Zxid}");
        return request;
    }

    private void Refuse(Request request, ErrorCode code)
    {
        cluster.Probes.Hit($"refused-{code}");
        request.Outcome = new Outcome(code);
    }

    private void Close(in TransactionHeader header, CloseSessionTransaction close)
    {
        ModelSession session = Session(header.SessionId)
            ?? throw new ViolationException("N1", $"{header.Zxid} closes session 0x{header.SessionId:x}, which was never opened");
        if (_requests.TryGetValue((header.SessionId, header.Cxid), out Request? request) && request.Code == OpCode.CloseSession)
        {
            request.Zxid = header.Zxid.Value;
            request.Outcome = new Outcome(ErrorCode.Ok);
        }
        else if (session.ClosedBy == 0)
        {
            cluster.Probes.Hit("session-expired");
            cluster.Rules.Sessions.Expired(header.Zxid, header.SessionId, session);
        }

        string[] owned = Tree.EphemeralsOf(header.SessionId);
        if (close.Paths is { } paths && !paths.Order(StringComparer.Ordinal).SequenceEqual(owned, StringComparer.Ordinal))
            throw new ViolationException("N2", $"{header.Zxid} closes 0x{header.SessionId:x} and deletes {string.Join(' ', paths)}, not {string.Join(' ', owned)}");
        foreach (string path in owned)
            Tree.Delete(header.Zxid.Value, path, -1);
        if (owned.Length > 0)
            cluster.Probes.Hit("ephemerals-went");
        if (session.ClosedBy == 0)
            session.ClosedBy = header.Zxid.Value;
        else
            cluster.Probes.Hit("session-closed-twice");
    }

    private void Reap(in TransactionHeader header, string path)
    {
        if (!Tree.History(path).Present.MayExpire)
            throw new ViolationException("D3", $"{header.Zxid} removes {path}, which is neither a container nor a TTL znode");
        Outcome outcome = Tree.Delete(header.Zxid.Value, path, -1);
        if (outcome.Error != ErrorCode.Ok)
            throw new ViolationException("D3", $"{header.Zxid} removes {path}: {outcome.Error}");
        cluster.Probes.Hit("znode-reaped");
    }

    private void CarryOut(Request request, MultiOperation[]? parts, long zxid, long time)
    {
        if (parts is null)
        {
            request.Outcome = request.Code == OpCode.SetAcl
                ? Tree.SetAcl(zxid, request.Path, request.Version, request.Hides)
                : CarryOut(request.Session, zxid, time, ToPart(request), 0);
            return;
        }

        var outcomes = new Outcome[parts.Length];
        int failed = -1;
        Tree.Quotas?.BeginMulti();
        for (int i = 0; i < parts.Length; i++)
        {
            outcomes[i] = failed >= 0 ? new Outcome(ErrorCode.RuntimeInconsistency) : CarryOut(request.Session, zxid, time, parts[i], i);
            if (failed < 0 && outcomes[i].Error != ErrorCode.Ok)
                failed = i;
        }

        if (Tree.Quotas?.EndMulti(failed >= 0) is >= 0 and int refused)
        {
            failed = refused;
            for (int i = refused; i < parts.Length; i++)
                outcomes[i] = new Outcome(i == refused ? ErrorCode.QuotaExceeded : ErrorCode.RuntimeInconsistency);
        }

        if (failed >= 0)
        {
            Tree.RollBack();
            cluster.Probes.Hit(failed > 0 ? "multi-failed-behind-a-change" : "multi-failed-at-first");
            for (int i = 0; i < failed; i++)
                outcomes[i] = new Outcome(ErrorCode.Ok);
        }
        else
        {
            cluster.Probes.Hit("multi-done");
        }

        request.PartOutcomes = outcomes;
        request.Outcome = new Outcome(failed >= 0 ? outcomes[failed].Error : ErrorCode.Ok);
    }

    /// <summary>
    /// The expected result of a reconfiguration. The model cannot predict errors caused by unreachable members or by another
    /// reconfiguration in progress, so it accepts them whenever the leader reports them.
    /// </summary>
    private Outcome ChangeMembers(MemberChange change, Zxid zxid, TransactionRecord record)
    {
        MemberHistory members = cluster.Rules.Members;
        ErrorCode actualCode = record is ErrorTransaction error ? error.Code : ErrorCode.Ok;
        cluster.Probes.Hit($"reconfig-{actualCode}");
        if (actualCode == ErrorCode.ReconfigInProgress && members.Present.Since.Epoch == zxid.Epoch)
            return new Outcome(actualCode);
        if (change.Expected != -1 && change.Expected != members.Present.Since.Value)
            return new Outcome(ErrorCode.BadVersion);
        MemberList next = members.Present.After(change, zxid);
        if (next.Voters.Length == 0)
            return new Outcome(ErrorCode.BadArguments);
        if (actualCode != ErrorCode.Ok)
            return new Outcome(ErrorCode.NewConfigNoQuorum);
        if (members.ChangeAt(zxid) is not { } changed || !changed.HasSameMembers(next) || changed.Since != zxid)
            throw new ViolationException("D3", $"{zxid} sets the members to {members.ChangeAt(zxid)} instead of {next}");
        return new Outcome(ErrorCode.Ok);
    }

    private Outcome CarryOut(long session, long zxid, long time, in MultiOperation part, int index)
    {
        bool wantsOwner = part.Type is OpCode.Create or OpCode.Create2 && part.Mode is CreateMode.Ephemeral or CreateMode.EphemeralSequential;
        if (wantsOwner && Session(session) is null)
            throw new ViolationException("N2", $"{new Zxid(zxid)} creates an ephemeral znode for the local session 0x{session:x}");
        return Make(session, zxid, time, part, index);
    }

    private Outcome Make(long session, long zxid, long time, in MultiOperation part, int index) => part.Type switch
    {
        OpCode.SetData => Tree.SetData(zxid, time, part.Path, part.Data, part.Version, index),
        OpCode.Delete => Tree.Delete(zxid, part.Path, part.Version),
        OpCode.Check => Tree.Check(part.Path, part.Version),
        _ => Tree.Create(zxid, time, session, part.Path, part.Data, part.Mode, index),
    };

    private static MultiOperation ToPart(Request request) =>
        new(request.Code, request.Path, request.Data, Acl.Open, request.Mode, request.Version);

    private static void Compare(Request request, TransactionRecord record)
    {
        ErrorCode actualCode = record switch
        {
            ErrorTransaction error => error.Code,
            MultiTransaction multi => multi.Records.FirstOrDefault(static part => part is ErrorTransaction { Code: not ErrorCode.Ok }) is ErrorTransaction first
                ? first.Code : ErrorCode.Ok,
            _ => ErrorCode.Ok,
        };
        if (actualCode != request.Outcome.Error)
            throw new ViolationException("D1", $"{request} resulted in {actualCode} instead of {request.Outcome.Error}");
        if (record is CreateTransaction create && create.Path != request.Outcome.Path)
            throw new ViolationException("D3", $"{request} created {create.Path} instead of {request.Outcome.Path}");
    }
}

internal sealed class ModelSession(long openedBy, int timeout)
{
    /// <summary>The zxid that opened the session.</summary>
    public long OpenedBy { get; } = openedBy;

    /// <summary>The session timeout in milliseconds.</summary>
    public int Timeout { get; } = timeout;

    /// <summary>The zxid that closed the session; 0 while it is open.</summary>
    public long ClosedBy { get; set; }
}
