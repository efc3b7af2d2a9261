using Coordination.Protocol;
using Coordination.Simulation.Rules;

namespace Coordination.Simulation.Clients;

/// <content>Checks responses against the model.</content>
internal sealed partial class SimulatedClient
{
    private void Receive(ReadOnlySpan<byte> frame)
    {
        if (!_isConnected)
        {
            ReceiveHandshake(frame);
            return;
        }

        var reader = new JuteReader(frame);
        ReplyHeader header = ReplyHeader.Read(ref reader);
        if (header.Xid == WellKnownXid.Notification)
        {
            ReceiveEvent(header.Zxid, WatcherEvent.Read(ref reader));
            return;
        }

        _world.Trace.Add(_world.Now, Self, "is answered", header.Xid, header.Zxid);
        if (header.Xid == WellKnownXid.Auth)
        {
            // As in Apache ZooKeeper, an auth response carries no zxid.
            if (header.Error != ErrorCode.Ok)
                throw new ViolationException("N3", $"client {Number} is no operator: {header.Error}");
            return;
        }

        if (_isReadOnly)
        {
            ReceiveWithoutLeader(header, ref reader);
            return;
        }

        if (header.Zxid < _seen)
            throw new ViolationException("N3", $"client {Number} is told {new Zxid(header.Zxid)} after {new Zxid(_seen)}");
        _seen = header.Zxid;
        switch (header.Xid)
        {
            case WellKnownXid.Ping:
                break;
            case WellKnownXid.SetWatches:
                WatchesAreSet(header);
                break;
            default:
                ReceiveAnswer(header, ref reader);
                break;
        }

        CheckWatches(_seen);
    }

    private void ReceiveAnswer(in ReplyHeader header, ref JuteReader reader)
    {
        if (!_sent.TryDequeue(out Request? request) || request.Xid != header.Xid)
            throw new ViolationException("N3", $"client {Number} is answered number {header.Xid} where {request} comes next");

        // A disk-full rejection is not progress, because writes must succeed once space is free. A full tree may stay full.
        if (header.Error != ErrorCode.NotReadOnly || (request.Zxid != 0 && _world.Plan.Memory is not null))
            Progress++;
        if (header.Zxid < request.MustSee || header.Zxid < _mustSee)
            throw new ViolationException("rule 5", $"{request} is answered at {new Zxid(header.Zxid)}, behind a sync that had to see {new Zxid(_mustSee)}");
        if (request.IsWrite)
            CheckWrite(request, header, ref reader);
        else
            CheckRead(request, header, ref reader);

        _world.Model.LastTold = Math.Max(_world.Model.LastTold, header.Zxid);
        if (request.Code == OpCode.CloseSession)
        {
            Forget();
            Disconnect(tells: true);
        }
    }

    private void CheckWrite(Request request, in ReplyHeader header, ref JuteReader reader)
    {
        if (request.Zxid == 0)
        {
            if (header.Error == ErrorCode.NotReadOnly && _world.Faults.HaveFilledDisk)
            {
                request.IsRefused = true;
                _world.Probes.Hit("refused-where-it-arrived");
                return;
            }

            // A closing session's requests are rejected without a transaction. Closing a local session needs no transaction either.
            if (header.Error is ErrorCode.SessionExpired || (request.Code == OpCode.CloseSession && _world.Model.Session(request.Session) is null))
                return;
            throw new ViolationException("D1", $"{request} is answered {header.Error} at {new Zxid(header.Zxid)}, and no transaction was committed");
        }

        if (header.Zxid != request.Zxid)
            throw new ViolationException("D1", $"{request} became {new Zxid(request.Zxid)} and is answered as {new Zxid(header.Zxid)}");
        Outcome expected = request.Outcome;
        if (request.Parts is not null)
        {
            CheckMulti(request, header, ref reader);
            return;
        }

        if (header.Error != expected.Error)
            throw new ViolationException("D1", $"{request} is answered {header.Error}, and came to {expected.Error}");
        if (header.Error != ErrorCode.Ok)
            return;

        switch (request.Code)
        {
            case OpCode.Create:
                Same(request, reader.ReadString()!, expected.Path!);
                break;
            case OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl:
                Same(request, reader.ReadString()!, expected.Path!);
                Same(request, ZnodeStat.Read(ref reader), expected.Stat);
                break;
            case OpCode.SetData or OpCode.SetAcl:
                Same(request, ZnodeStat.Read(ref reader), expected.Stat);
                break;
            case OpCode.Reconfig:
                CheckMembers(request, header.Zxid, ref reader);
                break;
            default:
                break;
        }
    }

    private static void CheckMulti(Request request, in ReplyHeader header, ref JuteReader reader)
    {
        if (header.Error != ErrorCode.Ok)
        {
            Same(request, header.Error, request.Outcome.Error);
            return;
        }

        IReadOnlyList<MultiResult> results = MultiResponse.Read(ref reader).Results;
        Outcome[] expected = request.PartOutcomes!;
        bool failed = request.Outcome.Error != ErrorCode.Ok;
        for (int i = 0; i < expected.Length; i++)
        {
            Same(request, results[i].Error, expected[i].Error);
            if (failed || expected[i].Path is null)
                continue;
            Same(request, results[i].Path!, expected[i].Path!);
        }
    }

    private void CheckRead(Request request, in ReplyHeader header, ref JuteReader reader)
    {
        switch (request.Code)
        {
            case OpCode.Sync:
                if (header.Zxid < request.After)
                    throw new ViolationException("rule 5", $"a sync is answered at {new Zxid(header.Zxid)}, and {new Zxid(request.After)} was known before");
                _mustSee = request.After;
                _world.Probes.Hit("sync-answered");
                return;
            case OpCode.AddWatch:
                if (header.Error == ErrorCode.Ok)
                    WatchesFromNowOn(request, header.Zxid);
                return;
            case OpCode.RemoveWatches:
                WatchesAreRemoved(request, header);
                return;
            case OpCode.MultiRead:
                CheckReads(request, header, ref reader);
                return;
            case OpCode.GetData when request.Path == MembersPath:
                Same(request, header.Error, ErrorCode.Ok);
                CheckMembers(request, header.Zxid, ref reader);
                return;
        }

        ModelNode node = _world.Model.Tree.History(request.Path).At(header.Zxid);
        bool isRefused = node.Exists && node.IsHidden && request.Code != OpCode.GetAcl;
        Same(request, header.Error, isRefused ? ErrorCode.NoAuth : node.Exists ? ErrorCode.Ok : ErrorCode.NoNode);
        if (isRefused)
        {
            _world.Probes.Hit("read-refused");
            return;
        }

        if (request.Watch)
            LeavesWatch(request, node.Exists, header.Zxid);
        if (!node.Exists)
            return;

        switch (request.Code)
        {
            case OpCode.GetData:
                byte[]? data = reader.ReadBuffer();
                if (!data.AsSpan().SequenceEqual(node.Data))
                    throw new ViolationException("D2", $"{request} at {new Zxid(header.Zxid)} reads data that is not that of the history");
                break;
            case OpCode.GetChildren2:
                string[] children = [.. reader.ReadStrings()!];
                Array.Sort(children, StringComparer.Ordinal);
                if (!children.AsSpan().SequenceEqual(node.Children))
                    throw new ViolationException("D2", $"{request} at {new Zxid(header.Zxid)}: {string.Join(' ', children)} for {string.Join(' ', node.Children)}");
                break;
            case OpCode.GetAcl:
                // The admin permission also allows reading the ACL.
                IReadOnlyList<Acl> expected = ModelNode.AccessListOf(node.IsHidden);
                if (!reader.ReadAcls()!.SequenceEqual(expected))
                    throw new ViolationException("D2", $"{request} at {new Zxid(header.Zxid)} is shown another access list than that of the history");
                _world.Probes.Hit(node.IsHidden ? "hiding-list-shown" : "open-list-shown");
                break;
        }

        Same(request, ZnodeStat.Read(ref reader), node.WireStat);
    }

    /// <summary>Checks a multi-read: all reads see the same state, and each has its own result.</summary>
    private void CheckReads(Request request, in ReplyHeader header, ref JuteReader reader)
    {
        Same(request, header.Error, ErrorCode.Ok);
        IReadOnlyList<MultiResult> results = MultiResponse.Read(ref reader).Results;
        Same(request, results.Count, request.Parts!.Length);
        for (int i = 0; i < results.Count; i++)
        {
            ModelNode node = _world.Model.Tree.History(request.Parts[i].Path).At(header.Zxid);
            Same(request, results[i].Error, !node.Exists ? ErrorCode.NoNode : node.IsHidden ? ErrorCode.NoAuth : ErrorCode.Ok);
            if (results[i].Error != ErrorCode.Ok)
                continue;
            bool isSame = request.Parts[i].Type == OpCode.GetData
                ? results[i].Data.AsSpan().SequenceEqual(node.Data) && results[i].Stat == node.WireStat
                : results[i].Children!.Order(StringComparer.Ordinal).SequenceEqual(node.Children);
            if (!isSame)
                throw new ViolationException("D2", $"{request}: part {i} at {new Zxid(header.Zxid)} is not what {request.Parts[i].Path} was");
        }

        _world.Probes.Hit("multi-read");
    }

    private static void Same<T>(Request request, T answered, T expected)
        where T : IEquatable<T>
    {
        if (!answered.Equals(expected))
            throw new ViolationException("D2", $"{request} as {new Zxid(request.Zxid)} is answered {answered}, and the history says {expected}");
    }

    private static void Same(Request request, ErrorCode answered, ErrorCode expected)
    {
        if (answered != expected)
            throw new ViolationException("D1", $"{request} is answered {answered}, and the history says {expected}");
    }
}
