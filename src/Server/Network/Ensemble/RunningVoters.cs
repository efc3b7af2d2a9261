using System.Net;
using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Server.Threading;

namespace Coordination.Server.Network.Ensemble;

/// <summary>Finds the voters that accept a connection on their election port, which is open in every role. It sends nothing.</summary>
internal static class RunningVoters
{
    /// <summary>The limit for all lookups and connections together.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    public static async Task<long[]> FindAsync(
        IReadOnlyList<QuorumMember> voters, PeerResolver resolver, TimeProvider time, CancellationToken cancellationToken)
    {
        using TimeLimit limit = new(Timeout, time, cancellationToken);
        bool[] accepted = await Task.WhenAll(voters.Select(voter => AnyAsync(voter.Addresses, address => AcceptsAsync(address.Election))))
            .ConfigureAwait(false);
        cancellationToken.ThrowIfCancellationRequested();
        return [.. voters.Where((_, i) => accepted[i]).Select(static voter => voter.Id)];

        async Task<bool> AcceptsAsync(HostPort address)
        {
            if (address.IsWildcard)
                return false;

            HostAddresses found = await resolver.HostOf(address.Host).FindAsync(limit.Token).ConfigureAwait(false);
            return await AnyAsync(found.Addresses, async ip =>
            {
                using Socket socket = await PeerResolver.ConnectAsync(new IPEndPoint(ip, address.Port), found, limit.Token).ConfigureAwait(false);
                return true;
            }).ConfigureAwait(false);
        }
    }

    /// <summary>Tries all addresses at once, so that one that drops packets does not use up the time of the others.</summary>
    private static async Task<bool> AnyAsync<T>(IEnumerable<T> addresses, Func<T, Task<bool>> accepts)
    {
        return (await Task.WhenAll(addresses.Select(TryAsync)).ConfigureAwait(false)).Contains(true);

        async Task<bool> TryAsync(T address)
        {
            try
            {
                return await accepts(address).ConfigureAwait(false);
            }
            catch (Exception e) when (e is SocketException or IOException or OperationCanceledException)
            {
                return false;
            }
        }
    }
}
