using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Provides extension methods that create a job lease at a specified znode path.</summary>
public static class JobLeaseExtensions
{
    /// <summary>Creates a lease for a job that must run in only one process at a time.</summary>
    /// <param name="client">The client to use. The caller remains responsible for disposing it.</param>
    /// <param name="path">The path of the job.</param>
    /// <param name="options">The lock's owner identity and hold policy, or <see langword="null"/> to use the defaults.</param>
    /// <returns>The job lease. It does not need to be disposed.</returns>
    public static IJobLease CreateJobLease(this ICoordinationClient client, ZnodePath path, LockOptions? options = null) =>
        new JobLease(RecipeContext.Of(client), path, options ?? new LockOptions());
}
