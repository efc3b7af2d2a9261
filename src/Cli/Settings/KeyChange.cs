using Microsoft.Extensions.Configuration;

namespace Coordination.Cli.Settings;

internal enum KeyChangeKind
{
    Added,
    Changed,
    Removed,
}

/// <summary>A difference between two sets of configuration keys.</summary>
internal sealed record KeyChange(KeyChangeKind Change, string Key, string? OldValue, string? NewValue)
{
    /// <summary>Compares two case-insensitive sets of keys. The result is in the order of <c>IConfiguration</c>.</summary>
    public static List<KeyChange> Between(IReadOnlyDictionary<string, string?> before, IReadOnlyDictionary<string, string?> after)
    {
        List<KeyChange> changes = [];
        foreach ((string key, string? value) in after)
        {
            if (!before.TryGetValue(key, out string? old))
                changes.Add(new(KeyChangeKind.Added, key, null, value));
            else if (old != value)
                changes.Add(new(KeyChangeKind.Changed, key, old, value));
        }

        changes.AddRange(before.Where(pair => !after.ContainsKey(pair.Key))
            .Select(static pair => new KeyChange(KeyChangeKind.Removed, pair.Key, pair.Value, null)));
        return [.. changes.OrderBy(static change => change.Key, ConfigurationKeyComparer.Instance)];
    }

    /// <summary>Writes the keys that a command changed. It leaves out the values, because this output often ends up in a build log.</summary>
    public static void Report(Output output, List<KeyChange> changes) => output.Result(
        changes.Select(static change => new { change.Change, change.Key }), changes.Select(static change => $"{change.Sign()} {change.Key}"));

    /// <summary>Formats the change as lines of a diff.</summary>
    public IEnumerable<string> ToDiff()
    {
        if (Change != KeyChangeKind.Added)
            yield return "- " + SettingKeys.Format(Key, OldValue);
        if (Change != KeyChangeKind.Removed)
            yield return "+ " + SettingKeys.Format(Key, NewValue);
    }

    public char Sign() => Change switch
    {
        KeyChangeKind.Added => '+',
        KeyChangeKind.Changed => '~',
        _ => '-',
    };
}
