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
        BuildToolDetection.IsEntityFramework ? EntityFrameworkWith(Environment.GetCommandLineArgs().Skip(1))
        : BuildToolDetection.IsOpenApi ? OpenApi
        : null;

    private BuildTool(string name, bool usesConfiguration) => (Name, UsesConfiguration) = (name, usesConfiguration);

    /// <summary>Gets the tool that runs this process, or <see langword="null"/> if the application runs normally.</summary>
    public static BuildTool? Current => Simulated.Value ?? Detected;

    /// <summary>Gets the name of the tool, for messages.</summary>
    public string Name { get; }

    /// <summary>Gets a value indicating whether the tool acts on stored configuration, such as a database's connection string.</summary>
    public bool UsesConfiguration { get; }

    /// <summary>
    /// Gets a value indicating whether the tool changes what the configuration names, and must therefore load it as the application does.
    /// This applies to <c>dotnet ef database update</c> and <c>database drop</c>, unless they have the <c>--connection</c> option.
    /// </summary>
    public bool RequiresConfiguration { get; private init; }

    /// <param name="arguments">The arguments of <c>ef.dll</c>. Those after <c>--</c> belong to the application.</param>
    internal static BuildTool EntityFrameworkWith(IEnumerable<string> arguments)
    {
        string[] own = [.. arguments.TakeWhile(static argument => argument != "--")];

        // No option that can precede the command has a value.
        string command = string.Join(' ', own.Where(static argument => !argument.StartsWith('-')).Take(2));
        bool changesDatabase = command.ToUpperInvariant() is "DATABASE UPDATE" or "DATABASE DROP";
        return changesDatabase && string.IsNullOrEmpty(ConnectionIn(own))
            ? new(EntityFramework.Name, usesConfiguration: true) { RequiresConfiguration = true }
            : EntityFramework;
    }

    private static string? ConnectionIn(string[] arguments) => arguments
        .Select((argument, i) => argument.Split([':', '='], 2) switch
        {
            ["--connection", var value] => value,
            ["--connection"] => arguments.ElementAtOrDefault(i + 1),
            _ => null,
        })
        .FirstOrDefault(static value => value is not null);
}
