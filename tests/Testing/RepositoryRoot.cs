namespace Coordination.Testing;

/// <summary>Locates files in the repository that the tests run in.</summary>
public static class RepositoryRoot
{
    /// <summary>Resolves a path relative to the solution's directory.</summary>
    public static string Combine(params string[] parts)
    {
        DirectoryInfo root = new(AppContext.BaseDirectory);
        while (!File.Exists(Path.Combine(root.FullName, "Recipes.sln")))
            root = root.Parent ?? throw new DirectoryNotFoundException("No parent directory contains Recipes.sln.");
        return Path.Combine([root.FullName, .. parts]);
    }
}
