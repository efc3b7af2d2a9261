using Coordination.Protocol;

namespace Coordination.Compatibility.Tests.Differential.Scripts;

internal static class ScriptRequests
{
    private const int All = 31;
    private const int ReadAndAdmin = 17;

    public static readonly object?[] EndOfMulti = [-1, true, -1];

    /// <summary>The ACL entry that lets the session that compares the final trees read protected znodes.</summary>
    public static readonly object?[] WalkerEntry = Entry(ReadAndAdmin, "digest", DigestIdentity.Create("root:root"u8.ToArray()));

    /// <summary>The ACL entry that lets every client read.</summary>
    public static readonly object?[] ReaderEntry = Entry(1, "world", "anyone");

    public static readonly object?[] Open = [1, Entry(All, "world", "anyone")];

    /// <summary>Authenticates the session that compares the final trees.</summary>
    public static readonly ScriptRequest WalkerAuth = new(OpCode.Auth, 0, "digest", "root:root"u8.ToArray()) { Xid = WellKnownXid.Auth };

    public static readonly ScriptRequest Close = new(OpCode.CloseSession) { MayEndConnection = true };

    /// <summary>The requests that create a script's initial znodes.</summary>
    public static IEnumerable<ScriptRequest> Preparations(ScriptKind scriptKind)
    {
        yield return new ScriptRequest(OpCode.Create, "~", null, Open, 0);
        if (scriptKind == ScriptKind.Limited)
            yield return new ScriptRequest(OpCode.Create, "!", null, Open, 0);
    }

    /// <summary>The requests that read a znode's children, data and ACL.</summary>
    public static IEnumerable<ScriptRequest> Inspect(string path) =>
    [
        new ScriptRequest(OpCode.GetChildren2, path, false),
        new ScriptRequest(OpCode.GetData, path, false),
        new ScriptRequest(OpCode.GetAcl, path),
    ];

    public static object?[] Entry(int permissions, string? scheme, string? id) => [permissions, scheme, id];
}
