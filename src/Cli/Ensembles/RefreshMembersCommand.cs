using Coordination.Cli.Certificates;
using Coordination.Cli.Servers;
using Coordination.Protocol;

namespace Coordination.Cli.Ensembles;

/// <summary>Writes the current members into the administrator's folders. It does not change the ensemble.</summary>
internal sealed class RefreshMembersCommand : CliCommand
{
    private readonly FolderOptions _folder = new();

    public RefreshMembersCommand()
        : base("refresh", "Write the current members into the members' folders from 'init'.", FolderLists.Command) => Add(_folder.Directory);

    public override string Remarks => """
        It also deletes each folder's data/initialize, keeps all other settings, and skips a folder from which a server runs.
        'members add' and 'members remove' do the same, so you need it only if the members were changed in another way.
        """;

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        EnsembleFolder ensemble = await _folder.OpenAsync(call, cancellationToken);
        if (ensemble.SecretsCommand is not null)
            throw CliException.Usage("A pod has no folder of its own. Keep 'replicas' current in the chart's values instead.");

        QuorumConfiguration current = await Membership.ReadAsync(await call.ConnectAsync(cancellationToken), cancellationToken);
        FolderLists lists = FolderLists.Find(ensemble, current) ?? throw CliException.Usage(
            $"{ensemble.Location} has no folder of a member of this ensemble. Pass the {EnsembleFiles.Context} that 'init' wrote as --context, "
            + "or its folder as --directory.");
        List<MemberFolder> updated = Refresh(lists);
        MemberFolder[] inUse = [.. lists.InUse];
        if (inUse.Length > 0)
            call.Output.Note($"Skipped {FolderLists.NamesOf(inUse)}, because the settings there are for a server that runs from that folder and writes the members itself.");
        call.Output.Result(
            new { Updated = updated.Select(static folder => folder.Name), Skipped = inUse.Select(static folder => folder.Name) },
            updated.Count > 0 ? [$"Updated {FolderLists.NamesOf(updated)} in {ensemble.Location}.", FolderLists.CopiesAdvice] : ["No folder was changed."]);
        return ExitCodes.Success;
    }

    private static List<MemberFolder> Refresh(FolderLists lists)
    {
        try
        {
            return lists.Refresh();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CliException(ExitCodes.DiskFailed, $"Cannot update the members' folders. {e.Message}", e);
        }
    }
}
