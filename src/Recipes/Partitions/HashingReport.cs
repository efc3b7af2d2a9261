using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Logs when a group begins and stops hashing, and degrades the health check while that can leave a partition without an owner.</summary>
internal sealed class HashingReport(RecipeContext context, ZnodePath path) : IDisposable
{
    private const string Unreadable = "this instance cannot read that znode. Grant it permission, clear the znode's data, or upgrade the instance";

    private readonly HealthProblem _unequalSets = new(context.Client);
    private bool _isHashing;

    public void Update(PartitionGroupView view)
    {
        if (view.UsesHashing && view.HasUnequalSets)
            _unequalSets.Report($"Some partitions of {path} may run nowhere, because they are hashed and the instances' lists differ.");
        else
            _unequalSets.Clear();

        // Hashing ends only with a stored assignment, because the write can still be refused.
        bool isHashing = view.UsesHashing || (_isHashing && view.Assignment is { Shares: [] });
        if (isHashing == _isHashing)
            return;

        _isHashing = isHashing;
        if (view.Assignment is null)
            context.Logger.AssignmentRefused(PartitionAssignment.PathOf(path), Unreadable);
        else if (isHashing)
            context.Logger.PartitionHashingBegan(path);
        else
            context.Logger.PartitionHashingEnded(path);
    }

    public void Dispose() => _unequalSets.Dispose();
}
