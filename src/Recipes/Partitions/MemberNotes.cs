using System.Text;
using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>What a member tells the group besides its set. The words follow the digest in its znode.</summary>
/// <param name="SeesCrashLoop">Members keep leaving soon after they have joined.</param>
/// <param name="IsFailing">All of this member's partitions fail, or did a moment ago.</param>
/// <param name="StandsBy">This member leaves its partitions to the others.</param>
/// <param name="InheritsFailures">The partitions that a failing member has just left to this one all fail here too.</param>
internal readonly record struct MemberNotes(bool SeesCrashLoop = false, bool IsFailing = false, bool StandsBy = false, bool InheritsFailures = false)
{
    private const string CrashLoop = " crash-loop";
    private const string Failing = " failing";
    private const string Standby = " standby";
    private const string Inherited = " inherited";

    public bool IsEmpty => this == default;

    public string Text => (SeesCrashLoop ? CrashLoop : "") + (IsFailing ? Failing : "") + (StandsBy ? Standby : "") + (InheritsFailures ? Inherited : "");

    public static MemberNotes Of(Znode member)
    {
        if (member.Data.Length <= PartitionSet.DigestLength || !PartitionMember.HasMarker(member.Path.Name))
            return default;

        string text = Encoding.ASCII.GetString(member.Data.Span[PartitionSet.DigestLength..]);
        return new(Has(CrashLoop), Has(Failing), Has(Standby), Has(Inherited));

        bool Has(string word) => text.Contains(word, StringComparison.Ordinal);
    }
}

/// <summary>What a member publishes.</summary>
/// <param name="Set">The partitions that it offers to run. While it stands by, those are only the ones that no other member can run.</param>
internal sealed record Announcement(PartitionSet Set, MemberNotes Notes = default);
