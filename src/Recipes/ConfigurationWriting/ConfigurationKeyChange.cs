using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>Specifies how a configuration key changes.</summary>
public enum ConfigurationChangeKind
{
    /// <summary>The key is new.</summary>
    Added,

    /// <summary>The key's value is different.</summary>
    Changed,

    /// <summary>The key is removed.</summary>
    Removed,
}

/// <summary>Describes a difference between two sets of configuration keys.</summary>
/// <remarks>A list is changed, without values, if it keeps its elements but is stored whole in only one of the sets.</remarks>
/// <param name="Change">How the key changes.</param>
/// <param name="Key">The key.</param>
/// <param name="OldValue">The value before, or <see langword="null"/> if it was null or the key is new.</param>
/// <param name="NewValue">The value afterwards, or <see langword="null"/> if it is null or the key is removed.</param>
public sealed record ConfigurationKeyChange(ConfigurationChangeKind Change, string Key, string? OldValue, string? NewValue)
{
    /// <summary>Compares two sets of keys.</summary>
    /// <param name="before">The old keys, in a case-insensitive dictionary.</param>
    /// <param name="after">The new keys, in a case-insensitive dictionary.</param>
    /// <returns>The differences, in the order in which <see cref="IConfiguration"/> lists keys.</returns>
    public static IReadOnlyList<ConfigurationKeyChange> Between(
        IReadOnlyDictionary<string, string?> before, IReadOnlyDictionary<string, string?> after)
    {
        ArgumentNullException.ThrowIfNull(before);
        ArgumentNullException.ThrowIfNull(after);
        List<ConfigurationKeyChange> changes = [];
        foreach ((string key, string? value) in after)
        {
            if (!before.TryGetValue(key, out string? old))
                changes.Add(new(ConfigurationChangeKind.Added, key, null, value));
            else if (old != value)
                changes.Add(new(ConfigurationChangeKind.Changed, key, old, value));
        }

        changes.AddRange(before.Where(pair => !after.ContainsKey(pair.Key))
            .Select(static pair => new ConfigurationKeyChange(ConfigurationChangeKind.Removed, pair.Key, pair.Value, null)));
        return [.. changes.OrderBy(static change => change.Key, ConfigurationKeyComparer.Instance)];
    }

    /// <summary>Formats the change without its values, which can be secrets.</summary>
    /// <returns><c>+</c>, <c>~</c> or <c>-</c>, a space and the key.</returns>
    public override string ToString() => Change switch
    {
        ConfigurationChangeKind.Added => "+ ",
        ConfigurationChangeKind.Changed => "~ ",
        _ => "- ",
    } + Key;

    internal static IReadOnlyList<ConfigurationKeyChange> Between(ConfigurationValues before, ConfigurationValues after)
    {
        IReadOnlyList<ConfigurationKeyChange> changes = Between(before.Keys, after.Keys);
        string[] keys = [.. changes.Select(static change => change.Key)];
        return [.. changes, .. before.Lists.SymmetricExcept(after.Lists).Except(keys).Except(KeySections.SectionsOf(keys))
            .Order(ConfigurationKeyComparer.Instance).Select(static list => new ConfigurationKeyChange(ConfigurationChangeKind.Changed, list, null, null))];
    }
}
