using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Applications;

/// <summary>The changes that <c>app add</c> makes to znodes. Nothing is written before <see cref="ExecuteAsync"/>.</summary>
internal sealed class ApplicationPlan
{
    private readonly Administration _admin;
    private readonly ApplicationZnodes _znodes;
    private readonly SharedZnodes _shared;
    private readonly RegisteredApplication? _known;
    private readonly List<string> _consequences = [];
    private readonly List<string> _warnings = [];
    private Adoption? _adoption;
    private bool _resetsAcls;

    private ApplicationPlan(Administration admin, ApplicationZnodes znodes, SharedZnodes shared) =>
        (_admin, _znodes, _shared, _known) = (admin, znodes, shared, admin.Roster.FindApplication(znodes.Application.Name));

    /// <summary>Whether the application and its root are both new. False for a repeated command and for an adopted root.</summary>
    public bool CreatesRoot => _known is null && _adoption is null;

    private bool AdoptsRoot => _known is null && _adoption is not null;

    private RegisteredApplication Application => _znodes.Application;

    private string[] RemovedIdentities => [.. (_known?.Identities ?? []).Except(Application.Identities, StringComparer.Ordinal)];

    public static async Task<ApplicationPlan> CreateAsync(
        Administration admin, ApplicationZnodes znodes, SharedZnodes shared, bool resetsAcls, CancellationToken cancellationToken)
    {
        var plan = new ApplicationPlan(admin, znodes, shared) { _resetsAcls = resetsAcls };
        plan._consequences.AddRange(await shared.PlanAsync(cancellationToken));
        await plan.PlanRootAsync(cancellationToken);
        foreach (ServiceAdoption service in znodes.NewServices())
            plan._consequences.AddRange(await service.PlanAsync(cancellationToken));
        plan.PlanIdentities();
        await plan.CheckOwnAclsAsync(cancellationToken);
        return plan;
    }

    public async Task ConfirmAsync(Invocation call, CancellationToken cancellationToken)
    {
        await call.ConfirmConsequencesAsync(_consequences, $"Add the application '{Application.Name}'?", cancellationToken);
        if (!_resetsAcls && _adoption is { CanReset: true })
            _resetsAcls = await call.OfferAsync($"{_adoption.ResetChange} Reset them?", cancellationToken);
    }

    public async Task ExecuteAsync(Invocation call, CancellationToken cancellationToken)
    {
        // A running application must have access through its root before it loses the access through /.
        if (AdoptsRoot)
            await _adoption!.CloseRootAsync(cancellationToken);
        await _shared.ApplyAsync(cancellationToken);

        // No instance can create a service's znode by now. The record must not list a service before it is adopted.
        foreach (ServiceAdoption service in _znodes.NewServices())
            await service.ApplyAsync(cancellationToken);

        // The record names an identity until its access has ended, so that an interrupted command can be repeated.
        if (RemovedIdentities is [_, ..] removed)
            await _znodes.RetireAsync(removed, cancellationToken);
        await _znodes.WriteAsync(cancellationToken);
        if (_resetsAcls && _adoption is not null)
            await _adoption.ResetAsync(cancellationToken);

        IReadOnlyList<string> purged = await ConfigurationWriter.PurgeExposedHistoryAsync(_admin.Client, Application.Root, cancellationToken);
        foreach (string warning in purged.Concat(_adoption?.Warnings(_resetsAcls) ?? []).Concat(_warnings))
            call.Output.Warning(warning);
        await SharedZnodes.WarnOfAccessAsync(
            call, _admin, Application with { Identities = [.. Application.Identities, .. RemovedIdentities] }, cancellationToken);
    }

    private async Task PlanRootAsync(CancellationToken cancellationToken)
    {
        if (_known is null || _resetsAcls)
            _adoption = await Adoption.PlanAsync(_admin, Application.Root, _znodes.RootAcl, cancellationToken);
        if (CreatesRoot && Application.Root != ApplicationRegistry.AppsPath / Application.Name)
            throw new CliException(ExitCodes.NotFound, $"{Application.Root} does not exist. For a new root, leave out --root.");

        ZnodePath namesake = ZnodePath.Root / Application.Name;
        if (CreatesRoot && await _admin.Client.ExistsAsync(namesake, cancellationToken) is not null)
            _consequences.Add($"The new root is empty, and shares no data or locks with {namesake}. To adopt that znode, pass --root {namesake}.");
        if (AdoptsRoot)
            _consequences.Add(_adoption!.RootChange);
        if (_resetsAcls && _adoption is { CanReset: true })
            _consequences.Add(_adoption.ResetChange);
    }

    private void PlanIdentities()
    {
        _consequences.AddRange(_admin.Roster.DescribeRetired(Application.Identities.Except(_known?.Identities ?? [], StringComparer.Ordinal)));
        if (RemovedIdentities is [_, ..] removed)
            _consequences.Add($"Access ends at once for {Identity.Describe(removed)}, also in running instances.");
    }

    private async Task CheckOwnAclsAsync(CancellationToken cancellationToken)
    {
        string[] added = [.. _znodes.NamedIdentities.Intersect(Application.Identities, StringComparer.Ordinal)];
        if (_known is null || (RemovedIdentities is [] && (added is [] || Application.Identities.Count == 1)))
            return;

        // For a known application, only --reset-acls plans an adoption.
        List<WalkedZnode> tree = await DelegatedRoots.ReadTreeAsync(_admin, Application.Root, cancellationToken);
        var acls = new OwnAcls(tree.ExceptBy(_adoption?.Resettable ?? [], static znode => znode.Path));
        _warnings.AddRange(added.Select(identity => acls.DescribeAdded(identity, Application.Identities)).OfType<string>());
        if (acls.DescribeRemoved(RemovedIdentities, Application.Identities) is { } loss)
            _consequences.Add(loss);
    }
}
