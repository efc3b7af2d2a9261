using Coordination.Testing;

namespace Coordination.Architecture.Tests;

/// <summary>Compares the code with the frozen listings in tests/Releases. <c>UPDATE_API</c> never changes them.</summary>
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

    public static TheoryData<string> Releases => [.. ReleasedFiles.Versions];

    public static TheoryData<string, string> Packages =>
    [
        .. from release in ReleasedFiles.Versions
           from file in Directory.GetFiles(ReleasedFiles.PathOf(release, "api"), "Coordination*.txt")
           select (release, Path.GetFileNameWithoutExtension(file)),
    ];

    [Theory]
    [MemberData(nameof(Packages))]
    public void A_package_is_compatible_with_its_released_api(string release, string assembly)
    {
        string[] released = File.ReadAllLines(ReleasedFiles.PathOf(release, "api", assembly + ".txt"));

        Assert.NotEmpty(released);
        Rule.HasNoViolations(ApiComparer.Breaks(released, ApiDump.Load(assembly)).Select(found => $"Breaks release {release}: {found}"));
    }

    [Theory]
    [MemberData(nameof(Releases))]
    public void Released_names_and_exit_codes_still_exist(string release)
    {
        string[] released = File.ReadAllLines(ReleasedFiles.PathOf(release, "api", NamesFile));

        Assert.NotEmpty(released);
        Rule.HasNoViolations(released.Except(ReleasedNames.All(Assemblies)).Select(name => $"Breaks release {release}: {name} is missing"));
    }

    /// <summary>Writes the API and name listings for a new release. It never overwrites an existing release's listings.</summary>
    private static void Freeze(string release)
    {
        string directory = ReleasedFiles.PathOf(release, "api");
        if (Directory.Exists(directory))
            return;

        Directory.CreateDirectory(directory);
        foreach (string assembly in Assemblies)
        {
            if (ApiListing.Of(ApiDump.Load(assembly)).ToArray() is [_, ..] listing)
                Write(assembly + ".txt", listing);
        }

        Write(NamesFile, ReleasedNames.All(Assemblies));

        void Write(string file, IEnumerable<string> lines) =>
            File.WriteAllText(Path.Combine(directory, file), string.Join('\n', lines) + "\n");
    }
}
