using Coordination.Protocol;

namespace Coordination.Server.Consensus.Leading;

/// <summary>
/// Keeps a TLS address out of the log while a server may be unable to parse it. Such a server would stop at that entry, at every start.
/// </summary>
internal static class SecureAddressSupport
{
    /// <summary>Whether all servers are known to be able to read a new member list. If not, logs the others.</summary>
    public static bool Allows(QuorumConfiguration next, QuorumConfiguration committed, LearnerSet learners, PeerContext context)
    {
        // Once the list has a TLS address, a member that is down must not block changes. An Apache server does not report its release, and
        // is then assumed to be 3.10.
        if (!HasSecureAddress(next) || HasSecureAddress(committed))
            return true;

        IEnumerable<long> apache = learners.All.Where(static learner => !learner.IsOwn).Select(static learner => learner.Link.Sid);
        IEnumerable<long> absent = next.Members.Select(static member => member.Id)
            .Where(sid => sid != context.Options.Sid && learners.Find(sid) is null);
        long[] doubtful = [.. apache, .. absent];
        if (doubtful.Length == 0)
            return true;

        context.Report(
            PeerTraceKind.ConfigurationChanged, -1,
            $"rejected a list with a TLS port, because {PeerTrace.NameServers(doubtful)} must first follow this leader with Coordination");
        return false;
    }

    private static bool HasSecureAddress(QuorumConfiguration list) => list.Members.Any(static member => member.SecureClientAddress is not null);
}
