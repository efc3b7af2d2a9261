using System.Globalization;
using Coordination.Protocol;

namespace Coordination.Server.Consensus.Integrity;

/// <summary>
/// The ensemble identity in one member's tree: a GUID that tells one ensemble's data from another's. The default value means an unknown
/// identity, which conflicts with no other.
/// </summary>
/// <param name="IsKnown">False if the identity is unknown, for example because a client has overwritten its znode.</param>
/// <param name="Id">The identity, or <see cref="Guid.Empty"/> if the tree has none yet.</param>
/// <param name="ChosenAt">The transaction that chose the identity.</param>
/// <param name="TreeAt">The last transaction in the tree.</param>
/// <param name="IsCommitted">Whether the transaction that chose the identity is known to be committed.</param>
internal readonly record struct IdentityView(bool IsKnown, Guid Id, Zxid ChosenAt, Zxid TreeAt, bool IsCommitted = false)
{
    private const string Prefix = "ensemble";

    public string Name => Id == Guid.Empty ? "an ensemble without an identity" : $"ensemble {Id:N}";

    /// <summary>Reads the result of <see cref="Format"/>. Any other text is read as an unknown identity.</summary>
    public static IdentityView Parse(string? text) =>
        text?.Split(' ', 6) is [Prefix, var id, var chosen, var tree, var state, ..]
        && Guid.TryParseExact(id, "N", out Guid parsed) && TryParse(chosen, out Zxid chosenAt) && TryParse(tree, out Zxid treeAt)
            ? new IdentityView(IsKnown: true, parsed, chosenAt, treeAt, state == "committed" && parsed != Guid.Empty)
            : default;

    /// <summary>The view as it is sent to other members; null if the identity is unknown.</summary>
    public string? Format() => IsKnown
        ? string.Create(
            CultureInfo.InvariantCulture, $"{Prefix} {Id:N} {ChosenAt.Value:x} {TreeAt.Value:x} {(IsCommitted ? "committed" : "open")}")
        : null;

    /// <summary>Whether the two trees cannot come from the same history.</summary>
    public bool Contradicts(in IdentityView other) => Excludes(other) || other.Excludes(this);

    // Whether this tree's committed identity rules out the other tree. A different or missing identity is allowed only if it is uncommitted
    // and the other tree has not yet reached the transaction that assigned this tree's identity.
    private bool Excludes(in IdentityView other) =>
        IsCommitted && other.IsKnown && other.Id != Id && (other.IsCommitted || other.TreeAt >= ChosenAt);

    private static bool TryParse(string text, out Zxid zxid)
    {
        bool isValid = long.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out long value);
        zxid = new Zxid(value);
        return isValid;
    }
}
