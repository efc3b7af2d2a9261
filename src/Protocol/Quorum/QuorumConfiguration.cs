using System.Globalization;
using System.Text;

namespace Coordination.Protocol;

/// <summary>A <c>group.N</c> entry of a hierarchical quorum: a set of servers whose weights are added together.</summary>
/// <param name="Id">The group ID, N.</param>
/// <param name="Members">The server IDs, in ascending order. A non-voting server can be a member if it has a weight entry.</param>
/// <param name="Weight">The total weight of the members. The group needs votes with more than half of this weight.</param>
public sealed record QuorumGroup(long Id, IReadOnlyList<long> Members, long Weight);

/// <summary>
/// An immutable, versioned list of the members of an ensemble. Its text form appears in <c>zoo.cfg.dynamic</c>, <c>/zookeeper/config</c>,
/// election notifications and <c>NEWLEADER</c> packets. This type does not count votes; the server does.
/// </summary>
public sealed class QuorumConfiguration
{
    private readonly SortedList<long, QuorumMember> _members;
    private readonly SortedList<long, long> _weights;
    private readonly QuorumGroup[] _groups;

    /// <summary>Initializes a configuration that uses majority quorums.</summary>
    /// <param name="members">The members, each with a unique ID.</param>
    /// <param name="version">The zxid of the transaction that created the configuration, or 0 if it has no version yet.</param>
    public QuorumConfiguration(IEnumerable<QuorumMember> members, long version)
        : this(new(members.ToDictionary(member => member.Id)), [], [], version)
    {
    }

    internal QuorumConfiguration(
        SortedList<long, QuorumMember> members, QuorumGroup[] groups, SortedList<long, long> weights, long version)
    {
        _members = members;
        Members = [.. members.Values];
        _groups = groups;
        _weights = weights;
        Version = version;
    }

    /// <summary>Gets the zxid of the transaction that created the configuration, or 0 if no leader has assigned it a version yet.</summary>
    public long Version { get; }

    /// <summary>Gets all members, in ascending order of ID.</summary>
    public IReadOnlyList<QuorumMember> Members { get; }

    /// <summary>Gets the groups, in ascending order of ID. The list is empty if the configuration uses majority quorums.</summary>
    public IReadOnlyList<QuorumGroup> Groups => _groups;

    /// <summary>Gets a value indicating whether the configuration uses hierarchical quorums (groups).</summary>
    public bool IsHierarchical => _groups.Length > 0;

    /// <summary>
    /// Determines whether a key is part of an ensemble configuration: <c>server.</c>, <c>group</c>, <c>weight</c> or <c>version</c>.
    /// </summary>
    /// <param name="key">A key from a properties file.</param>
    /// <returns><see langword="true"/> if the key is part of an ensemble configuration; otherwise, <see langword="false"/>.</returns>
    public static bool IsKey(string key) => QuorumConfigurationReader.IsKey(key);

    /// <summary>Parses a configuration from the text of a file, znode, notification or packet.</summary>
    /// <param name="text">The text, in Java properties format.</param>
    /// <returns>The configuration.</returns>
    /// <exception cref="QuorumConfigurationException">The text is not a valid configuration. The exception identifies the line.</exception>
    public static QuorumConfiguration Parse(string text) => Parse(JavaProperties.Parse(text));

    /// <summary>Parses a configuration from the entries of a properties file that satisfy <see cref="IsKey"/>.</summary>
    /// <param name="entries">The entries. If a key occurs more than once, the last entry applies.</param>
    /// <returns>The configuration.</returns>
    /// <exception cref="QuorumConfigurationException">
    /// The entries are not a valid configuration. The exception identifies the line.
    /// </exception>
    internal static QuorumConfiguration Parse(IEnumerable<PropertyEntry> entries) => new QuorumConfigurationReader().Read(entries);

    /// <summary>Finds a member by its server ID.</summary>
    /// <param name="id">The server ID.</param>
    /// <returns>The member, or <see langword="null"/> if there is none with that ID.</returns>
    public QuorumMember? Find(long id) => _members.GetValueOrDefault(id);

    /// <summary>Determines whether a server is a voting member.</summary>
    /// <param name="id">The server ID.</param>
    /// <returns><see langword="true"/> for a participant; <see langword="false"/> for an observer or an unknown ID.</returns>
    public bool IsParticipant(long id) => Find(id) is { IsParticipant: true };

    /// <summary>Gets the weight of a participant's acknowledgment, which is 1 unless a weight entry sets it.</summary>
    /// <param name="id">The server ID.</param>
    /// <returns>The weight, or 0 if the server does not vote. A participant with weight 0 never wins an election.</returns>
    public long WeightOf(long id) => !IsParticipant(id) ? 0 : _weights.GetValueOrDefault(id, 1);

    /// <summary>Returns a copy of this configuration with a different version.</summary>
    /// <param name="version">The new version.</param>
    /// <returns>A configuration with the same members.</returns>
    public QuorumConfiguration WithVersion(long version) => new(_members, _groups, _weights, version);

    /// <summary>
    /// Determines whether another configuration equals this one, ignoring the version. Apache ZooKeeper restarts its election if the two
    /// configurations differ.
    /// </summary>
    /// <param name="other">The configuration to compare with.</param>
    /// <returns><see langword="true"/> if the members, groups and weights are equal; otherwise, <see langword="false"/>.</returns>
    public bool HasSameMembers(QuorumConfiguration other) =>
        Members.SequenceEqual(other.Members)
        && _groups.Length == other._groups.Length
        && _groups.Zip(other._groups).All(pair => pair.First.Id == pair.Second.Id && pair.First.Members.SequenceEqual(pair.Second.Members))
        && (!IsHierarchical || (_weights.Keys.SequenceEqual(other._weights.Keys) && _weights.Values.SequenceEqual(other._weights.Values)));

    /// <summary>
    /// Formats the configuration as it appears on the wire and in the znode: one line for each member, group and weight, followed by the
    /// version without a trailing newline.
    /// </summary>
    /// <returns>The configuration text.</returns>
    public override string ToString()
    {
        StringBuilder text = new();
        foreach (string line in Lines())
            text.Append(line).Append('\n');
        return text.Append(VersionLine()).ToString();
    }

    /// <summary>Formats the configuration as in Apache ZooKeeper's files: lines sorted as text, without a trailing newline.</summary>
    /// <param name="withVersion">
    /// Whether to include the version, as in <c>zoo.cfg.dynamic.next</c>. Other files have the version in their name.
    /// </param>
    /// <returns>The configuration text.</returns>
    public string ToFileText(bool withVersion)
    {
        IEnumerable<string> lines = withVersion ? Lines().Append(VersionLine()) : Lines();
        return string.Join('\n', lines.Order(StringComparer.Ordinal));
    }

    private string VersionLine() => string.Create(CultureInfo.InvariantCulture, $"version={Version:x}");

    private IEnumerable<string> Lines()
    {
        foreach (QuorumMember member in Members)
            yield return string.Create(CultureInfo.InvariantCulture, $"server.{member.Id}={member}");
        foreach (QuorumGroup group in _groups)
            yield return string.Create(CultureInfo.InvariantCulture, $"group.{group.Id}={string.Join(':', group.Members)}");
        if (!IsHierarchical)
            yield break;

        // Like Apache ZooKeeper, write every participant's weight, even if it is the default of 1, and the weight of any other server that
        // has one. Apache servers fail to parse a group in which a member has no weight.
        foreach ((long id, long weight) in _weights)
            yield return string.Create(CultureInfo.InvariantCulture, $"weight.{id}={weight}");
    }
}
