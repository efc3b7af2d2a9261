using System.Globalization;
using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// Describes a change to the members of an ensemble. Either list the joining and leaving servers, or provide the complete new membership.
/// An ensemble that uses hierarchical quorums (groups) requires the complete membership.
/// </summary>
public sealed record Reconfiguration
{
    /// <summary>Gets the servers to add or to update with new addresses or roles. Each must have a client address and be running.</summary>
    public IReadOnlyList<QuorumMember> Joining { get; init; } = [];

    /// <summary>Gets the IDs of the servers to remove. They keep running, without voting, until you stop them.</summary>
    public IReadOnlyList<long> Leaving { get; init; } = [];

    /// <summary>
    /// Gets the complete new membership, or <see langword="null"/> to use <see cref="Joining"/> and <see cref="Leaving"/>.
    /// </summary>
    public QuorumConfiguration? Members { get; init; }

    /// <summary>Gets the version that the current configuration must have, or <see langword="null"/> to accept any version.</summary>
    public long? ExpectedVersion { get; init; }

    internal ReconfigRequest ToRequest()
    {
        bool hasChanges = Joining.Count > 0 || Leaving.Count > 0;
        if (hasChanges == (Members is not null))
            throw new InvalidOperationException("A reconfiguration must set either Joining and/or Leaving, or Members, but not both.");

        return new ReconfigRequest(
            Joining.Count == 0 ? null : string.Join(',', Joining.Select(static member => string.Create(CultureInfo.InvariantCulture, $"server.{member.Id}={member}"))),
            Leaving.Count == 0 ? null : string.Join(',', Leaving.Select(static id => id.ToString(CultureInfo.InvariantCulture))),
            Members?.ToFileText(withVersion: false).Replace('\n', ','),
            ExpectedVersion ?? -1);
    }
}
