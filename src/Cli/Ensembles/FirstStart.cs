using System.CommandLine;
using Coordination.Cli.Certificates;
using Coordination.Cli.Servers;

namespace Coordination.Cli.Ensembles;

/// <summary>
/// Deletes <c>initialize</c> from the administrator's copies of the members' folders once their ensemble has served. A machine that is rebuilt
/// from a folder with that file would serve an empty tree, and repeat fencing tokens.
/// </summary>
internal static class FirstStart
{
    /// <summary>Runs after a command, and never changes its result.</summary>
    public static void Confirm(Invocation call)
    {
        // In the shell, this waits until the shell ends, so that a script does not read the folder for each line.
        string? given = GivenDirectory(call);
        if (call.Connection.Serving is not { } serving || (call.InShell && given is null))
            return;

        string?[] directories = [Path.GetDirectoryName(serving.Settings.TlsCert), given];
        foreach (string directory in directories.OfType<string>().Distinct(StringComparer.Ordinal))
        {
            var ensemble = new EnsembleFolder(serving.Settings, directory, Path.Combine(directory, "authority"));
            string[] updated = [.. Find(ensemble, serving.Hosts).Where(name => TryDelete(call.Output, directory, name))];
            if (updated.Length > 0)
            {
                call.Output.Note(
                    $"Deleted {MemberFolder.InitializeFile} from {string.Join(", ", updated)} in {directory}, because the ensemble has started. "
                    + FolderLists.CopiesAdvice);
            }
        }
    }

    private static string? GivenDirectory(Invocation call) =>
        call.Parsed.CommandResult.Command.Options.OfType<Option<string>>().FirstOrDefault(static option => option.Name == FolderOptions.DirectoryName)
            is { } option && call.Get(option) is [_, ..] given
            ? call.ResolveFile(given)
            : null;

    /// <summary>Returns the members' folders that have the file, or none unless the folders are shown to belong to the serving hosts.</summary>
    private static string[] Find(EnsembleFolder ensemble, IReadOnlyList<string> hosts)
    {
        try
        {
            string[] members = [.. ensemble.MemberNames];
            string[] found = Array.FindAll(members, name => File.Exists(Path.Combine(ensemble.Location, name, MemberFolder.InitializeFile)));
            if (found is [] || !ensemble.VerifiesServers)
                return [];

            // A test system can have the same roots, but it runs on other hosts.
            ensemble.RequireSameEnsemble();
            return members.Any(name => hosts.Any(host => MemberFolder.IsCertificateFor(ensemble.MemberFile(name), host))) ? found : [];
        }
        catch (Exception e) when (e is CliException or IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    private static bool TryDelete(Output output, string directory, string name)
    {
        try
        {
            // A server deletes the file from its own folder, so one that is there is still needed.
            return MemberFolder.Find(directory, name) is { IsInUse: false } folder && folder.DeleteInitializeFile();
        }
        catch (Exception e) when (e is CliException or IOException or UnauthorizedAccessException)
        {
            output.Warning(
                $"Cannot update {name}. {e.Message.TrimEnd('.')}. Delete {Path.GetFullPath(Path.Combine(directory, name, MemberFolder.InitializeFile))}, "
                + "or a machine that is rebuilt from that folder can start with an empty tree.");
            return false;
        }
    }
}
