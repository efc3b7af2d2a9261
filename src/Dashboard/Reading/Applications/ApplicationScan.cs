using System.Collections.Immutable;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;
using Coordination.Recipes.Inspection;

namespace Coordination.Dashboard;

/// <summary>Finds the chroots at and under a root: those of registered applications at once, and the others by a walk.</summary>
internal sealed class ApplicationScan(ZnodeReader reader, ZnodePath root, CoordinationDashboardOptions options) : Scan<ZnodePath>(reader.Client)
{
    private volatile ZnodePath[] _jobParents = [];
    private volatile ImmutableSortedSet<ZnodePath> _queues = [];
    private volatile IReadOnlyList<RegisteredApplication> _registered = [];

    /// <summary>The parents of the jobs. The list is at least as new as the last state that the scan has returned.</summary>
    public IReadOnlyList<ZnodePath> JobParents => _jobParents;

    /// <summary>The queues, which are as new as <see cref="JobParents"/>.</summary>
    public ImmutableSortedSet<ZnodePath> Queues => _queues;

    public bool HasRegistered => _registered.Count > 0;

    public string NameOf(ZnodePath chroot) => _registered.FirstOrDefault(application => application.Root == chroot)?.Name ?? chroot.Value;

    protected override Task RunAsync(CancellationToken cancellationToken) =>
        RunPassesAsync(PassAsync, TimeSpan.FromSeconds(2), whilePaused: null, cancellationToken);

    private async Task PassAsync(CancellationToken cancellationToken)
    {
        ApplicationSurvey survey = await ApplicationSurvey.ReadAsync(reader.Client, cancellationToken);
        _registered = survey.Applications;
        var map = new ApplicationMap(reader.Client, options.JobsPath);
        foreach (ZnodePath chroot in survey.GetRootsUnder(root).Append(root))
            map.AddChroot(chroot);

        var walk = new TreeWalk(reader, root, options.ServiceSearchLimit) { SkipsSystem = true, SkipsItems = true };
        await foreach (List<Znode> batch in walk.RunAsync(cancellationToken))
        {
            foreach (Znode znode in batch)
                await map.VisitAsync(znode.Path, cancellationToken);
            if (!IsComplete)
                Publish(map, walk, isComplete: false);
        }

        Publish(map, walk, isComplete: true);
    }

    private void Publish(ApplicationMap map, TreeWalk walk, bool isComplete)
    {
        _jobParents = [.. map.JobParents];
        _queues = walk.Queues;
        Publish(new(map.Chroots.ToImmutableSortedSet(), walk.Visited, walk.Skipped, isComplete, walk.IsTruncated));
    }
}
