using System.Reflection;
using System.Text.Json.Nodes;

namespace Coordination.Platform.Tests;

/// <summary>A program that the build has compiled to portable IL, identified by its assembly name.</summary>
public sealed record Application(string Name)
{
    public static Application Probe { get; } = new("Coordination.Platform.Probe");

    public static Application LiveBoard { get; } = new("LiveBoard");

    public static Application Tool { get; } = new("Coordination.Cli");

    public string AssemblyPath => BuildValue(Name);

    /// <summary>Reads an assembly metadata value that the project file sets.</summary>
    public static string BuildValue(string key) =>
        typeof(Application).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>().Single(entry => entry.Key == key).Value!;

    /// <summary>
    /// Writes a copy of the application's runtimeconfig.json with one added switch to a directory, and returns the copy's path.
    /// </summary>
    public string WriteRuntimeConfiguration(string directory, string name, bool value)
    {
        string original = Path.ChangeExtension(AssemblyPath, "runtimeconfig.json");
        JsonNode configuration = JsonNode.Parse(File.ReadAllText(original))!;
        (configuration["runtimeOptions"]!["configProperties"] ??= new JsonObject())[name] = value;
        string path = Path.Combine(directory, Path.GetFileName(original));
        File.WriteAllText(path, configuration.ToJsonString());
        return path;
    }
}
