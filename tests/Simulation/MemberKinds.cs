using System.Globalization;
using Coordination.Protocol;

namespace Coordination.Simulation;

/// <summary>The vote weights and protocol versions of the members.</summary>
internal sealed record MemberKinds
{
    /// <summary>A majority quorum in which every member runs the current version.</summary>
    public static readonly MemberKinds Alike = new();

    /// <summary>The group and weight lines of the configuration; empty for a majority quorum.</summary>
    public string Groups { get; init; } = "";

    /// <summary>A bit mask, by server id, of the servers that use Apache ZooKeeper's protocol.</summary>
    public int Apache { get; init; }

    public bool AreAllCurrent => Apache == 0;

    /// <summary>Whether a server runs Coordination rather than Apache ZooKeeper.</summary>
    public bool IsCurrent(long sid) => (Apache >> (int)sid & 1) == 0;

    /// <summary>The protocol version that a server announces.</summary>
    public int VersionOf(long sid) => IsCurrent(sid) ? LearnerInfo.QueueEntryVersion : LearnerInfo.ApacheVersion;

    /// <summary>Adds the quorum groups and vote weights to a configuration.</summary>
    public QuorumConfiguration Weigh(QuorumConfiguration members) =>
        Groups.Length == 0 ? members : QuorumConfiguration.Parse($"{members}\n{Groups}");

    /// <summary>Chooses random weights and protocol versions. In most runs, all members are identical.</summary>
    public static MemberKinds Draw(RandomSource random, int voters, int servers, bool mayWeigh) => new()
    {
        Groups = random.NextBool(250) && mayWeigh ? DrawGroups(random, voters) : "",
        Apache = random.NextBool(250) ? random.Below(2 << servers) : 0,
    };

    private static string DrawGroups(RandomSource random, int voters)
    {
        int groups = random.Of(1, 1, Math.Min(3, voters));

        // At least one voter needs a positive weight, or no leader could be elected.
        int heavy = random.Below(voters);
        List<string> lines = [];
        for (int group = 0; group < groups; group++)
            lines.Add(string.Create(CultureInfo.InvariantCulture, $"group.{group + 1}={string.Join(':', Enumerable.Range(1, voters).Where(sid => sid % groups == group))}"));
        for (int voter = 0; voter < voters; voter++)
            lines.Add(string.Create(CultureInfo.InvariantCulture, $"weight.{voter + 1}={Math.Max(random.Of(0, 1, 1, 1, 2, 3), voter == heavy ? 1 : 0)}"));
        return string.Join('\n', lines);
    }
}
