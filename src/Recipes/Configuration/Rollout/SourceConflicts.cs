using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>Finds the stored values that another configuration source overrides or extends.</summary>
internal static class SourceConflicts
{
    public static IEnumerable<(KeyNote Note, ConfigurationWarning Warning)> Overridden(ConfigurationValues stored, IConfiguration configuration) =>
        from pair in stored.Keys
        where (configuration[pair.Key] ?? "") != (pair.Value ?? "")
        let winner = (configuration as IConfigurationRoot)?.Providers.LastOrDefault(provider => provider.TryGet(pair.Key, out _))

        // A provider that wraps this one, for example to decrypt its values, is the only one that has the key.
        where winner is null || ((IConfigurationRoot)configuration).Providers.Count(provider => provider.TryGet(pair.Key, out _)) > 1
        let isAssigned = winner is SnapshotProvider own && own.Presets.Keys.ContainsKey(pair.Key)
        let isDropped = winner is SnapshotProvider later && later.Values.ElementOf(pair.Key) is { } element && !later.Values.Has(element)
        select (new KeyNote(pair.Key, KeyNoteKind.Overridden, isAssigned ? "an assignment in code" : NameOf(winner) ?? "another source"),
            new ConfigurationWarning(pair.Key, isAssigned
                ? $"'{pair.Key}' has no effect, because the application assigns this key before Build(). Remove the assignment or the stored key."
                : $"'{pair.Key}' has no effect, because a later source overrides it: {NameOf(winner)}. "
                    + (isDropped ? "Add the element to its list." : "Remove the key from that source.")));

    /// <summary>Names the keys that the elements of whole lists hide, because an earlier source has another element at that position.</summary>
    public static IEnumerable<(string[] Keys, ConfigurationWarning Warning)> ReplacedElements(ConfigurationValues stored, EarlierSources earlier) =>
        from list in stored.Lists
        where stored.ListOf(list) == list
        let keys = earlier.HiddenAt(list).Where(key => !stored.Drops(key) && !stored.Has(key)).ToArray()
        where keys.Length > 0
        select (keys, new ConfigurationWarning(list, $"The list '{list}' replaces elements of an earlier source, so these keys do not apply: {EarlierSources.Name(keys)}."));

    public static IEnumerable<ConfigurationWarning> ExtendedLists(ConfigurationValues stored, IConfiguration configuration) =>
        from list in stored.Keys.SelectMany(static pair => ListsOf(pair.Key, pair.Value)).Distinct(StringComparer.OrdinalIgnoreCase)
        let elements = configuration.GetSection(list).GetChildren().Select(static element => element.Key).ToArray()
        where elements is ["0", ..] && elements.All(static name => name.All(char.IsAsciiDigit))
        let foreign = elements.Except(stored.ChildrenOf(list), StringComparer.Ordinal).FirstOrDefault()
        where foreign is not null
        select new ConfigurationWarning(
            list,
            $"The list '{list}' also has '{list}:{foreign}' from another source, because .NET merges lists by position. "
            + (stored.Lists.Contains(list) ? "Remove it there." : "Store the whole list with 'config set --section' or 'config import'."));

    /// <summary>Returns the lists whose first element contains a key, and the key itself if it can be an empty list.</summary>
    private static IEnumerable<string> ListsOf(string key, string? value) => KeyReads.AncestorsOf(key).Prepend(key)
        .Where(static path => path.EndsWith(":0", StringComparison.Ordinal))
        .Select(KeyReads.ParentOf)
        .Concat(string.IsNullOrEmpty(value) ? [key] : []);

    /// <summary>Uses only the type of an unknown provider, whose description could contain a secret.</summary>
    private static string? NameOf(IConfigurationProvider? provider) =>
        provider is FileConfigurationProvider or StoredProvider ? provider.ToString() : provider?.GetType().Name;
}
