using Coordination.Protocol;
using FsCheck;
using FsCheck.Fluent;
using static Coordination.Compatibility.Tests.Differential.Scripts.ScriptValues;

namespace Coordination.Compatibility.Tests.Differential.Scripts;

/// <summary>Generates random scripts with valid and invalid requests of every operation, on few znodes so that they interact.</summary>
internal static class ScriptGenerator
{
    public static readonly Gen<Script> Scripts =
        from scriptKind in Gen.Frequency((5, Gen.Constant(ScriptKind.Watching)), (4, Gen.Constant(ScriptKind.Guarded)), (2, Gen.Constant(ScriptKind.Limited)))
        from count in scriptKind == ScriptKind.Limited ? Gen.Choose(40, 120) : Gen.Choose(8, 40)
        from steps in Step(scriptKind).ArrayOf(count)
        select new Script(scriptKind, steps);

    private static Gen<ScriptStep> Step(ScriptKind scriptKind) =>
        from session in Gen.Choose(0, Script.Sessions - 1)
        from step in Gen.Frequency(
            (60, Pipelines(scriptKind, session)),
            (4, Alone(session, Credentials)),
            (2, Alone(session, Gen.Constant(ScriptRequests.Close))),
            (3, Alone(session, Odd)),
            (5, Handshakes(session)))
        select step;

    private static Gen<ScriptStep> Pipelines(ScriptKind scriptKind, int session)
    {
        Gen<ScriptRequest> request = new ScriptRequestGenerator(scriptKind, session).Any;
        if (scriptKind == ScriptKind.Limited)
            return Gen.Frequency((5, request), (1, Quotas)).Select(one => (ScriptStep)new Pipeline(session, [one]));

        return from count in Gen.Frequency((2, Gen.Choose(1, 4)), (3, Gen.Choose(4, 20)))
               from requests in request.ArrayOf(count)
               select (ScriptStep)new Pipeline(session, UpToSetAcl(requests));
    }

    /// <summary>
    /// Ends a batch of pipelined requests at a setACL. Until the new ACL is applied, Apache checks requests against the old one, so the
    /// results of later requests in the batch would depend on timing.
    /// </summary>
    private static ScriptRequest[] UpToSetAcl(ScriptRequest[] requests)
    {
        int at = Array.FindIndex(requests, static request => request.Operation == OpCode.SetAcl);
        return at < 0 ? requests : requests[..(at + 1)];
    }

    /// <summary>Requests for quota limits and usage. They are always well formed, because malformed ones crash Apache's server.</summary>
    private static Gen<ScriptRequest> Quotas =>
        from znode in Gen.Elements("!", "!", "!/a", "!/b")
        from hard in Gen.Elements(
            "", "=;byteHardLimit=60;countHardLimit=5", "=;byteHardLimit=-1;countHardLimit=4", "=;byteHardLimit=200;countHardLimit=-1")
        from soft in Gen.Elements("count=3,bytes=-1", "count=-1,bytes=40", "count=-1,bytes=-1", "count=5,bytes=100")
        from request in Gen.Frequency(
            (3, Gen.Constant(new ScriptRequest(OpCode.Create, znode, null, ScriptRequests.Open, 0))),
            (6, Gen.Constant(new ScriptRequest(OpCode.Create, $"{znode}/zookeeper_limits", Bytes(soft + hard), ScriptRequests.Open, 0))),
            (6, Gen.Constant(
                new ScriptRequest(OpCode.Create, $"{znode}/zookeeper_stats", Bytes("count=0,bytes=0"), ScriptRequests.Open, 0))),
            (3, Gen.Constant(new ScriptRequest(OpCode.SetData, $"{znode}/zookeeper_limits", Bytes(soft + hard), -1))),
            (6, Gen.Constant(new ScriptRequest(OpCode.GetData, $"{znode}/zookeeper_stats", false))),
            (1, Gen.Constant(new ScriptRequest(OpCode.Delete, $"{znode}/zookeeper_limits", -1))),
            (1, Gen.Constant(new ScriptRequest(OpCode.Delete, $"{znode}/zookeeper_stats", -1))))
        select request;

    private static byte[] Bytes(string text) => System.Text.Encoding.ASCII.GetBytes(text);

    private static Gen<ScriptStep> Alone(int session, Gen<ScriptRequest> request) =>
        request.Select(one => (ScriptStep)new Pipeline(session, [one with { MayEndConnection = true }]));

    private static Gen<ScriptStep> Handshakes(int session) => Gen.Frequency(
        (6, Gen.Constant(HandshakeKind.Return)),
        (4, Gen.Constant(HandshakeKind.Takeover)),
        (1, Gen.Constant(HandshakeKind.ReturnOfOldClient)),
        (2, Gen.Constant(HandshakeKind.WrongPassword)),
        (1, Gen.Constant(HandshakeKind.UnknownSession)),
        (1, Gen.Constant(HandshakeKind.FromTheFuture)),
        (1, Gen.Constant(HandshakeKind.ShortTimeout)),
        (1, Gen.Constant(HandshakeKind.LongTimeout)),
        (1, Gen.Constant(HandshakeKind.CutShort))).Select(kind => (ScriptStep)new Handshake(session, kind));

    private static Gen<ScriptRequest> Credentials =>
        from scheme in Gen.Frequency((12, Gen.Constant<string?>("digest")), (1, Gen.Elements("ip", "world", "nope", "x509", null)))
        from text in Gen.Elements("u:p", "v:q", "v:q", "nocolon", "", "a:b:c")
        from xid in Gen.Elements<int?>(WellKnownXid.Auth, null)
        from damage in Gen.Frequency(
            (12, Gen.Constant<Damage?>(null)), (1, Gen.Choose(0, 999).Select(at => (Damage?)new Damage(DamageKind.Cut, at, 0))))
        select new ScriptRequest(OpCode.Auth, 0, scheme, System.Text.Encoding.UTF8.GetBytes(text)) { Xid = xid, Damage = damage };

    /// <summary>Requests that may cause the server to close the connection.</summary>
    private static Gen<ScriptRequest> Odd => Gen.OneOf(
        Gen.Elements(0, 10, 23, 50, 99, 108, 1000, -1, -2, -12, int.MaxValue, int.MinValue).Select(code => new ScriptRequest((OpCode)code)),
        Gen.Choose(0, 7).Select(length => new ScriptRequest(OpCode.Error, (byte[][])[new byte[length]]) { IsBareFrame = true }),
        Gen.Constant(new ScriptRequest(OpCode.Sasl, "token"u8.ToArray())),
        Gen.Constant(new ScriptRequest(OpCode.DeleteContainer, "~/a")),
        Gen.Constant(new ScriptRequest(OpCode.Ping)));
}
