using System.Text.Json;
using Coordination.Recipes;

namespace Coordination.Cli.Settings;

/// <summary>A JSON list or object, with the keys that it has as the section <paramref name="Key"/>.</summary>
internal sealed record SettingSection(string Key, bool IsList, SettingFile Document)
{
    /// <param name="file">The file that the JSON came from, or null for an argument.</param>
    public static SettingSection Parse(string key, string json, string? file)
    {
        if (key.StartsWith(':') || key.EndsWith(':'))
            throw CliException.Usage($"The section '{key}' starts or ends with ':'. Remove that character.");

        string name = file is null ? "The value" : InputFile.NameOf(file);
        try
        {
            using JsonDocument document = InputFile.ParseJson(json.TrimStart('\ufeff'), name);
            JsonElement root = document.RootElement;
            if (root.ValueKind is not (JsonValueKind.Array or JsonValueKind.Object))
                throw CliException.Usage($"{name} is not a JSON list or object. To store a single value, leave out --section.");

            var parsed = SettingFile.Parse($"{{\"{JsonEncodedText.Encode(key)}\": {root.GetRawText()}}}", name);
            return new(key, root.ValueKind == JsonValueKind.Array, parsed);
        }
        catch (CliException e) when (file is null && e.InnerException is JsonException)
        {
            throw CliException.Usage($"{e.Message} Strings need double quotes. If your shell changes the quotes, pass the JSON with --file.", e);
        }
    }

    /// <summary>Whether a single value was probably meant as a section. Brackets suffice if the section exists, because shells remove quotes.</summary>
    public static bool IsLikelyMeant(string key, string? value, IEnumerable<string> storedKeys)
    {
        if (value?.Trim() is not (['[', .., ']'] or ['{', .., '}']))
            return false;

        try
        {
            InputFile.ParseJson(value, key).Dispose();
            return true;
        }
        catch (CliException)
        {
            return storedKeys.Any(stored => stored.Length > key.Length && SettingKeys.IsAtOrUnder(stored, key));
        }
    }

    /// <summary>Returns the keys under the section that a plan removes, except for the old elements of a list that this one replaces.</summary>
    public string[] KeysLostIn(ConfigurationPlan plan)
    {
        // Other numbers than 0, 1, 2 and so on are the keys of a dictionary.
        HashSet<string> children = [.. plan.Before.Snapshot.Values.Keys.Where(IsUnder).Select(key => key[(Key.Length + 1)..].Split(':')[0])];
        bool replacesList = IsList && Enumerable.Range(0, children.Count).All(index => children.Contains(Invariant($"{index}")));
        return replacesList ? [] : [.. from change in plan.Changes where change.Change == ConfigurationChangeKind.Removed && IsUnder(change.Key) select change.Key];
    }

    private bool IsUnder(string key) => key.Length > Key.Length && SettingKeys.IsAtOrUnder(key, Key);
}
