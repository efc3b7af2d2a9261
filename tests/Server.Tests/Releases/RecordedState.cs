using System.Globalization;
using System.Text;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Server.Tests.Releases;

/// <summary>
/// Formats the text files that describe a release's data directory. The recorded files in tests/Releases use these formats, so do not
/// change them.
/// </summary>
internal static class RecordedState
{
    public const string SuperUser = "super";
    public const string SuperPassword = "fixture";

    /// <summary>Long enough that the recorded session cannot expire during a test.</summary>
    public static readonly TimeSpan SessionTimeout = TimeSpan.FromHours(1);

    public static string SuperDigest => DigestIdentity.Create(SuperUser, SuperPassword);

    /// <summary>Creates a client that can read every znode.</summary>
    public static CoordinationClient Connect(string connectionString, SessionTicket? resume = null) => new(
        new CoordinationOptions
        {
            ConnectionString = connectionString,
            SessionTimeout = SessionTimeout,
            OperationTimeout = Hang.Limit,
            Credentials = { CoordinationCredential.Digest(SuperUser, SuperPassword) },
        },
        new CoordinationClientServices { Resume = resume });

    /// <summary>Lists every znode with its data, ACL and stat, one per line.</summary>
    public static async Task<List<string>> TreeAsync(ICoordinationClient client)
    {
        List<string> lines = [];
        await client.SyncAsync(ZnodePath.Root);
        await AddAsync(ZnodePath.Root);
        return lines;

        async Task AddAsync(ZnodePath path)
        {
            // Skip this znode: it contains the members' ports, and the server rewrites it at startup. MembersAsync checks the membership.
            if (path.Value == "/zookeeper/config")
                return;

            Znode znode = await client.TryGetAsync(path) ?? throw new InvalidOperationException($"{path} was deleted while it was listed.");
            IEnumerable<string> acl = (await client.GetAclAsync(path)).Entries
                .Select(static entry => $"{entry.Scheme}:{entry.Id}:{(int)entry.Permissions}");
            lines.Add($"{path} data=\"{Escape(znode.Data.Span)}\" acl={string.Join(',', acl)} {Format(znode.Stat)}");
            foreach (string child in (await client.GetChildrenAsync(path)).Names.Order(StringComparer.Ordinal))
                await AddAsync(path / child);
        }
    }

    /// <summary>Lists the version of the ensemble's configuration and the role of each member.</summary>
    public static async Task<List<string>> MembersAsync(ICoordinationClient client)
    {
        await client.SyncAsync(ZnodePath.Root);
        QuorumConfiguration members = await client.GetConfigAsync() ?? throw new InvalidOperationException("The server is standalone.");
        return [$"version={members.Version:x}", .. members.Members.Select(static member => $"server.{member.Id} {member.Role}")];
    }

    public static string[] Format(SessionTicket session) => [$"{session.Id:x}", Convert.ToHexStringLower(session.Password.Span)];

    public static SessionTicket ParseSession(string[] lines) =>
        new(long.Parse(lines[0], NumberStyles.HexNumber), Convert.FromHexString(lines[1]), SessionTimeout);

    private static string Format(ZnodeStat stat) => string.Create(
        CultureInfo.InvariantCulture,
        $"czxid={stat.Czxid:x} mzxid={stat.Mzxid:x} pzxid={stat.Pzxid:x} ctime={stat.Ctime} mtime={stat.Mtime} version={stat.Version} "
        + $"cversion={stat.Cversion} aversion={stat.Aversion} owner={stat.EphemeralOwner:x} length={stat.DataLength} "
        + $"children={stat.NumChildren}");

    private static string Escape(ReadOnlySpan<byte> data)
    {
        StringBuilder text = new();
        foreach (byte value in data)
            text.Append(value is >= 0x20 and < 0x7f and not (byte)'%' ? ((char)value).ToString() : $"%{value:x2}");
        return text.ToString();
    }
}
