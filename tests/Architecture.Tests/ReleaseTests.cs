using Coordination.Testing;

namespace Coordination.Architecture.Tests;

/// <summary>
/// Compares the code with the listings of what the latest release's user docs show. <c>UPDATE_API</c> never changes them.
/// </summary>
public sealed class ReleaseTests
{
    private const string NamesFile = "names.txt";

    /// <summary>The assemblies of all packages, except those that have no API.</summary>
    private static readonly string[] Assemblies =
    [
        .. Repository.Files("*.csproj", "src").Select(static project => $"Coordination.{Path.GetFileNameWithoutExtension(project)}")
            .Except(["Coordination.Analyzers", "Coordination.Caching.Hybrid11"]),
    ];

    static ReleaseTests()
    {
        if (ReleasedFiles.VersionToFreeze is { } release)
            Freeze(release);
    }

    public static TheoryData<string> Packages =>
    [
        .. from file in Directory.GetFiles(ReleasedFiles.PathOf(ReleasedFiles.Latest, "api"), "Coordination*.txt")
           select Path.GetFileNameWithoutExtension(file),
    ];

    [Theory]
    [MemberData(nameof(Packages))]
    public void A_package_keeps_its_documented_api_or_the_changelog_has_an_upgrade_step(string assembly) =>
        Rule.HasNoViolations(ApiComparer.Breaks(Released(assembly + ".txt"), ApiDump.Load(assembly), ShownNames.InUpgradeSteps()));

    [Fact]
    public void A_documented_name_still_exists_or_the_changelog_has_an_upgrade_step() =>
        Rule.HasNoViolations(NameListing.Breaks(Released(NamesFile), ReleasedNames.All(Assemblies), ShownNames.InUpgradeSteps()));

    private static string[] Released(string file)
    {
        string[] lines = File.ReadAllLines(ReleasedFiles.PathOf(ReleasedFiles.Latest, "api", file));
        Assert.NotEmpty(lines);
        return lines;
    }

    /// <summary>Writes the API and name listings for a new release. It never overwrites an existing release's listings.</summary>
    private static void Freeze(string release)
    {
        string directory = ReleasedFiles.PathOf(release, "api");
        if (Directory.Exists(directory))
            return;

        ShownNames docs = ShownNames.InUserDocs();
        Dictionary<string, string[]> listings = Assemblies.ToDictionary(static name => name, static name => ApiListing.Of(ApiDump.Load(name)).ToArray());
        DocumentedApi api = new(listings.Values.SelectMany(static listing => listing), docs);
        Directory.CreateDirectory(directory);
        foreach ((string assembly, string[] listing) in listings)
        {
            if (api.PartOf(listing).ToArray() is [_, ..] documented)
                Write(assembly + ".txt", documented);
        }

        Write(NamesFile, NameListing.Documented(ReleasedNames.All(Assemblies), docs));

        void Write(string file, IEnumerable<string> lines) =>
            File.WriteAllText(Path.Combine(directory, file), string.Join('\n', lines) + "\n");
    }
}
