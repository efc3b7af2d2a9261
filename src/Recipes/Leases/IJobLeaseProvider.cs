using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Creates job leases by name under the base path passed to <c>AddJobLeases</c>. Names are encoded as described for
/// <see cref="IDistributedLockProvider"/>.
/// </summary>
public interface IJobLeaseProvider
{
    /// <summary>Creates a lease for a job that must run in only one process at a time.</summary>
    /// <param name="name">The name of the job, relative to the base path. Use <c>/</c> to separate path segments.</param>
    /// <param name="options">The lock's owner identity and hold policy, or <see langword="null"/> to use the defaults.</param>
    /// <returns>The job lease.</returns>
    IJobLease CreateJobLease(string name, LockOptions? options = null);
}

internal sealed class JobLeaseProvider(RecipeContext context, ZnodePath basePath) : IJobLeaseProvider
{
    public IJobLease CreateJobLease(string name, LockOptions? options = null) =>
        new JobLease(context, context.Names.ToPath(basePath, name), options ?? new LockOptions());
}
