using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// Describes a tool that runs the application's startup code only to inspect it, such as <c>dotnet ef</c> or an OpenAPI generator. Under
/// such a tool, hosted recipes need no server, write nothing and join nothing. A test host is not a build tool.
/// </summary>
public sealed class BuildTool
{
    internal static readonly BuildTool EntityFramework = new("dotnet ef", usesConfiguration: true);
    internal static readonly BuildTool OpenApi = new("OpenAPI generation", usesConfiguration: false);

    /// <summary>Replaces the detected tool within one test.</summary>
    internal static readonly AsyncLocal<BuildTool?> Simulated = new();

    private static readonly BuildTool? Detected =
        BuildToolDetection.IsEntityFramework ? EntityFramework
        : BuildToolDetection.IsOpenApi ? OpenApi
        : null;

    private BuildTool(string name, bool usesConfiguration) => (Name, UsesConfiguration) = (name, usesConfiguration);

    /// <summary>Gets the tool that runs this process, or <see langword="null"/> if the application runs normally.</summary>
    public static BuildTool? Current => Simulated.Value ?? Detected;

    /// <summary>Gets the name of the tool, for messages.</summary>
    public string Name { get; }

    /// <summary>Gets a value indicating whether the tool acts on stored configuration, such as a database's connection string.</summary>
    public bool UsesConfiguration { get; }
}
