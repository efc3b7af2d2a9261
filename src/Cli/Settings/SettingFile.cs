using System.Text;
using Coordination.Recipes;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Settings;

/// <summary>A file such as <c>appsettings.json</c>, with the keys that .NET's JSON provider reads from it.</summary>
internal sealed record SettingFile(string Text, Dictionary<string, string?> Values)
{
    /// <summary>Well above what one transaction holds, even for a file in UTF-32.</summary>
    private const int MaxBytes = 8 * 1024 * 1024;

    public static async Task<SettingFile> ReadAsync(Invocation call, string file, CancellationToken cancellationToken)
    {
        string name = file == "-" ? "Standard input" : file;
        string text = await call.ReadTextAsync(file, MaxBytes, cancellationToken);

        // This parse locates syntax errors in the same words as for the other commands.
        InputFile.ParseJson(text, name).Dispose();
        var source = new CoordinationConfigurationSource { Layout = ConfigurationLayout.JsonDocument };
        var parsed = ConfigurationSnapshot.From(source, [new(source.Root, Encoding.UTF8.GetBytes(text), Stat: default)]);
        return parsed.Error is { } error
            ? throw CliException.Usage(error.Replace($"The data of {source.Root}", name, StringComparison.Ordinal))
            : new(text, new(parsed.Values, StringComparer.OrdinalIgnoreCase));
    }
}
