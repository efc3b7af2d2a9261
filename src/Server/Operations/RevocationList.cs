using System.Buffers;
using System.Text;
using Coordination.Protocol;
using Coordination.Server.Tree;

namespace Coordination.Server.Operations;

/// <summary>The rules for <c>/zookeeper/revoked</c>, whose children name the public keys of revoked client certificates.</summary>
internal static class RevocationList
{
    public const string Path = "/zookeeper/revoked";

    private const string Below = Path + "/";
    private const int KeyLength = 64;

    private static readonly SearchValues<char> KeyDigits = SearchValues.Create("0123456789abcdef");

    public static string PathOf(string key) => Below + key;

    public static List<string> KeysIn(DataTree tree)
    {
        List<string> keys = [];
        for (Znode? entry = tree.Find(Path)?.FirstChild; entry is not null; entry = entry.Value.NextSibling)
            keys.Add(Encoding.UTF8.GetString(entry.Value.Name));
        return keys;
    }

    public static bool Covers(string path) => path == Path || path.StartsWith(Below, StringComparison.Ordinal);

    /// <summary>
    /// Only a superuser may change the list. ACLs cannot decide that: while <c>/zookeeper</c> is open, any client can give itself every
    /// permission on it.
    /// </summary>
    public static bool AllowsChange(string path, Identities identities) => !Covers(path) || identities.HasScheme(AccessControl.SuperScheme);

    /// <summary>Whether a new znode is the list or a lasting entry. Any other znode would look like a revocation without being one.</summary>
    public static bool IsValid(string path, OpCode type, CreateMode mode)
    {
        if (path == Path)
            return mode is CreateMode.Persistent or CreateMode.Container;

        ReadOnlySpan<char> name = path.AsSpan(Below.Length);
        bool isKey = name.Length == KeyLength && !name.ContainsAnyExcept(KeyDigits);
        bool isLasting = mode == CreateMode.Persistent && type != OpCode.CreateContainer;
        return isKey && isLasting;
    }
}
