using Coordination.Server;

namespace Coordination.Testing;

/// <summary>Transfers leadership with retries, for tests that need a particular leader but do not test the transfer itself.</summary>
public static class LeadershipTransfer
{
    /// <summary>Makes a member the leader. It retries, because one slow fsync can make the ensemble reject a transfer.</summary>
    /// <exception cref="TimeoutException">The member did not become the leader within <paramref name="timeout"/>.</exception>
    public static async Task MakeLeaderAsync(
        this EmbeddedEnsemble ensemble, long successor, TimeSpan timeout, CancellationToken cancellationToken)
    {
        string rejection = "another member is the leader";
        await Eventually.HoldsAsync(IsGivenAsync, timeout, () => rejection, cancellationToken);

        async Task<bool> IsGivenAsync()
        {
            try
            {
                await ensemble.TransferLeadershipAsync(successor, cancellationToken).AsTask().WaitAsync(timeout, cancellationToken);
            }
            catch (InvalidOperationException e)
            {
                rejection = e.Message;
            }

            return ensemble.Leader?.Id == successor;
        }
    }
}
