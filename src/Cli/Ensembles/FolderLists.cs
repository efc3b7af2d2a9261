using System.Globalization;
using Coordination.Cli.Certificates;
using Coordination.Cli.Servers;
using Coordination.Protocol;

namespace Coordination.Cli.Ensembles;

/// <summary>
/// Keeps the member lists in the administrator's folders current. A machine that is rebuilt from an outdated folder cannot join, or starts a
/// second ensemble.
/// </summary>
internal sealed class FolderLists
{
    public const string Command = "coordination members refresh";
    public const string CopiesAdvice = "Replace your other copies of these folders, such as those that a deployment tool installs.";

    private readonly QuorumConfiguration _current;
    private readonly List<(long Id, MemberFolder Folder)> _folders;

    /// <summary>Reads the members' folders in the folder that <c>init</c> wrote.</summary>
    public FolderLists(EnsembleFolder ensemble, QuorumConfiguration list)
    {
        _current = Admission.WithoutPending(list);
        _folders = [];
        foreach (string name in ensemble.MemberNames)
        {
            if (IdOf(name) is { } id && MemberFolder.Find(ensemble.Location, name) is { } folder)
                _folders.Add((id, folder));
        }
    }

    /// <summary>The folders whose list is not the current one. A server keeps the folder from which it runs current by itself.</summary>
    public IEnumerable<MemberFolder> Outdated =>
        _folders.Where(entry => !entry.Folder.IsInUse && !entry.Folder.Lists(ListFor(entry.Id, entry.Folder))).Select(static entry => entry.Folder);

    public IEnumerable<MemberFolder> InUse => _folders.Select(static entry => entry.Folder).Where(static folder => folder.IsInUse);

    /// <summary>Returns null unless the folders are shown to belong to the ensemble that has the list.</summary>
    public static FolderLists? Find(EnsembleFolder ensemble, QuorumConfiguration list)
    {
        // EnsembleFolder has compared the roots of the folder and of the connection, if both have one.
        if (!ensemble.VerifiesServers)
            return null;

        // A test system can have the same roots, but it runs on other hosts.
        FolderLists lists = new(ensemble, list);
        return lists._folders.Exists(entry => list.Find(entry.Id) is { } member && entry.Folder.HasCertificateFor(member.Addresses[0].Host))
            ? lists
            : null;
    }

    /// <summary>Refreshes the folders beside the caller's certificate, if any. The ensemble has changed, so a failure is only a warning.</summary>
    public static async Task RefreshAfterChangeAsync(Invocation call, QuorumConfiguration list, CancellationToken cancellationToken)
    {
        if (await new FolderOptions().TryOpenAsync(call, cancellationToken) is not { } ensemble)
            return;

        try
        {
            if (Find(ensemble, list)?.Refresh() is [_, ..] updated)
                call.Output.Note($"Updated {NamesOf(updated)} in {ensemble.Location}. {CopiesAdvice}");
        }
        catch (Exception e) when (e is CliException or IOException or UnauthorizedAccessException)
        {
            call.Output.Warning($"Cannot update the members' folders. {e.Message.TrimEnd('.')}. Do not deploy them until '{Command}' has succeeded.");
        }
    }

    public static string NamesOf(IEnumerable<MemberFolder> folders) => string.Join(", ", folders.Select(static folder => folder.Name));

    /// <summary>Writes the current list, deletes <c>initialize</c>, and returns the folders that have changed.</summary>
    public List<MemberFolder> Refresh()
    {
        List<MemberFolder> updated = [];
        foreach ((long id, MemberFolder folder) in _folders.Where(static entry => !entry.Folder.IsInUse))
        {
            QuorumConfiguration wanted = ListFor(id, folder);
            bool isOutdated = !folder.Lists(wanted);
            bool couldInitialize = folder.DeleteInitializeFile();
            if (isOutdated)
                PrivateFile.Replace(folder.PathOf("zoo.cfg"), folder.Rewrite(id, wanted, static (_, value) => value));
            if (couldInitialize || isOutdated)
                updated.Add(folder);
        }

        return updated;
    }

    private static long? IdOf(string name) =>
        long.TryParse(name.Split('-', 2)[1], NumberStyles.None, CultureInfo.InvariantCulture, out long id) && name == MemberFolder.NameOf(id) ? id : null;

    /// <summary>A server that is not a member needs its own line to start, and to be added.</summary>
    private QuorumConfiguration ListFor(long id, MemberFolder folder) =>
        _current.Find(id) is null && !_current.IsHierarchical && folder.Members?.Find(id) is { } own
            ? new([.. _current.Members, own], _current.Version)
            : _current;
}
