using Coordination.Protocol;
using Coordination.Server.Diagnostics;

namespace Coordination.Server.Hosting;

/// <summary>Reports an ensemble with one voter. That is a supported start, so it causes a warning only if the members have changed.</summary>
internal static class OneVoter
{
    /// <param name="members">The member list that this server starts with.</param>
    /// <param name="stored">The member list in the recovered tree, if any.</param>
    public static void Report(QuorumConfiguration members, QuorumConfiguration? stored, ServerLog log)
    {
        if (VotersOf(members) is not [long voter])
            return;

        if (IsFirstListOf(voter, members) && (stored is null || IsFirstListOf(voter, stored)))
            log.OneVoter();
        else
            log.Configuration("an ensemble with one voter cannot tolerate a server failure. Use at least 3");
    }

    /// <summary>The first member list has no version, or the start of an epoch. Each later one has the zxid of its transaction.</summary>
    private static bool IsFirstListOf(long voter, QuorumConfiguration list) =>
        new Zxid(list.Version).Counter == 0 && VotersOf(list).All(id => id == voter);

    private static long[] VotersOf(QuorumConfiguration list) =>
        [.. list.Members.Where(static member => member.IsParticipant).Select(static member => member.Id)];
}
