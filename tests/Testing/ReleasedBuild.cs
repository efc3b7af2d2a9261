namespace Coordination.Testing;

/// <summary>
/// The programs and sources of the latest release, from <c>eng/build-release.sh</c>. The current test is skipped if its part is not built.
/// </summary>
public static class ReleasedBuild
{
    public static string Server => Path.Combine(FolderOf("Server"), "Coordination.Server.dll");

    public static string Tool => Path.Combine(FolderOf("Cli"), "Coordination.Cli");

    /// <summary>tests/Slow/ProductionApp on the released SDK.</summary>
    public static string Application => Path.Combine(FolderOf("ProductionApp"), "Coordination.ProductionApp");

    /// <summary>The root of the release's docs and sources.</summary>
    public static string Source => FolderOf("Source", argument: "");

    public static string Chart => Path.Combine(Source, "deploy", "helm", "coordination");

    /// <summary>Returns the build output of a project, such as <c>Recipes</c>.</summary>
    public static string FolderOf(string project) => FolderOf(project, argument: $" {project}");

    private static string FolderOf(string name, string argument)
    {
        string folder = RepositoryRoot.Combine("artifacts", "release", ReleasedFiles.Latest, name);
        if (Directory.Exists(folder))
            return folder;

        string missing = $"{folder} does not exist. Run eng/build-release.sh{argument}.";
        bool isRequired = Environment.GetEnvironmentVariable(Peers.RequiredVariable) == "1";
        throw new DirectoryNotFoundException(isRequired ? missing : Peers.SkipToken + missing);
    }
}
