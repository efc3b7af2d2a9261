namespace Coordination.Compatibility.Tests;

/// <summary>Reads the documented differences from Apache ZooKeeper in docs/reference/compatibility.md.</summary>
internal static class CompatibilityPage
{
    private const string Page = "docs/reference/compatibility.md";

    public static string[] Lines()
    {
        string? root = AppContext.BaseDirectory;
        while (root is not null && !File.Exists(Path.Combine(root, Page)))
            root = Path.GetDirectoryName(root);
        return File.ReadAllLines(Path.Combine(root ?? throw new FileNotFoundException($"The tests cannot find {Page}."), Page));
    }
}
