using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>Keeps the keys of earlier sources from showing through a provider's whole lists and flags.</summary>
/// <remarks>
/// A provider cannot remove a key of an earlier source. It can only omit the key from a listing, and answer null for it. The binder assigns
/// that null in place of a property's default, so <see cref="ConflictIn"/> rejects values that would hide such a key.
/// </remarks>
/// <param name="configuration">The configuration that contains the provider, or null if a builder has not told the provider about it.</param>
internal sealed class EarlierSources(SnapshotProvider provider, IConfigurationRoot? configuration)
{
    private const int MaxNamed = 5;

    private volatile IConfigurationRoot? _configuration = configuration;

    /// <summary>Whether the provider is becoming the last one. A configuration lists it only after its first load.</summary>
    public bool IsBeingAdded { get; set; }

    /// <summary>Takes the place of the configuration for a plain builder, until <see cref="Use"/>.</summary>
    public SourceCopies? Copies { get; set; }

    /// <summary>The type of an earlier source of a plain builder whose keys are not known, or null. No element then takes an earlier key.</summary>
    public string? UnknownSource { get; set; }

    private ConfigurationValues Stored => SnapshotScope.ValuesOf(provider);

    private List<IConfigurationProvider> All =>
        [.. _configuration?.Providers ?? Copies?.Providers ?? [], .. IsBeingAdded ? [provider] : Array.Empty<IConfigurationProvider>()];

    /// <summary>The earlier providers, latest first, or null if they are not known.</summary>
    private IConfigurationProvider[]? Providers => All is var all && all.IndexOf(provider) is >= 0 and var position ? [.. all.Take(position).Reverse()] : null;

    public static string Name(IEnumerable<string> keys) => string.Join(", ", keys.Take(MaxNamed + 1).Select(static (key, i) => i < MaxNamed ? $"'{key}'" : "..."));

    /// <summary>Replaces the copies with the real providers of the configuration that contains the provider.</summary>
    public void Use(IConfigurationRoot root)
    {
        (SourceCopies? copies, _configuration, Copies) = (Copies, root, null);
        copies?.Dispose();
    }

    /// <summary>Follows a load of a plain builder's own providers.</summary>
    public void LoadCopies(Func<IConfigurationSource, StoredProvider?> storedBy)
    {
        if (Copies?.Load(storedBy) is not { } unobserved)
            return;

        Copies.Dispose();
        (Copies, UnknownSource) = (null, unobserved.GetType().Name);
    }

    public IEnumerable<string> Remaining(IEnumerable<string> earlierNames, string? section)
    {
        if (section is null)
            return earlierNames;

        string[] names = [.. earlierNames.Where(name => ConfigurationPath.Combine(section, name) is var path && !Stored.Has(path) && !Stored.Drops(path))];
        if (names.Length == 0 || Stored.ElementOf(section) is not { } element)
            return names;
        if (Providers is not { } providers)
            return UnknownSource is null ? names : [];

        IEnumerable<string> agreeing =
            from earlier in providers
            let own = earlier.GetChildKeys([], section).ToArray()
            where own.Length > 0 && !Stored.IsContradictedBy(earlier, element)
            from name in own
            select name;
        return names.Intersect(agreeing, StringComparer.OrdinalIgnoreCase);
    }

    /// <summary>Answers for a key that is not stored, if the source that would supply it must not.</summary>
    /// <param name="value">The value of a source that may supply it, or null.</param>
    public bool TryReplace(string key, out string? value)
    {
        value = null;
        if (Stored.Drops(key))
            return Providers?.Any(earlier => earlier.TryGet(key, out _)) != false || Copies?.WasHidden(key) == true;
        if (Stored.ElementOf(key) is not { } element)
            return false;
        if (Providers is not { } providers)
            return UnknownSource is not null;

        IConfigurationProvider[] suppliers = Array.FindAll(providers, earlier => earlier.TryGet(key, out _));
        IConfigurationProvider? agreeing = Array.Find(suppliers, earlier => !Stored.IsContradictedBy(earlier, element));
        agreeing?.TryGet(key, out value);
        return agreeing != suppliers.FirstOrDefault() || Copies?.WasHidden(key) == true;
    }

    /// <summary>Lists the keys of earlier sources at or under a path that read as null because of this provider.</summary>
    public IEnumerable<string> HiddenAt(string path) => (Providers ?? []).SelectMany(earlier => KeysAt(earlier, path))
        .Where(key => !Stored.Keys.ContainsKey(key) && TryReplace(key, out string? value) && value is null)
        .Where(key => !All.SkipWhile(other => other != provider).Any(later => later.TryGet(key, out string? value) && value is not null));

    /// <summary>Checks the list elements that a change concerns, in this provider and in those for which it is an earlier source.</summary>
    /// <returns>Why the values must be rejected, or null.</returns>
    public InvalidDataException? ConflictIn(ConfigurationValues values, IEnumerable<string> changed)
    {
        if (UnknownSource is not null && ListsIn(values, changed).Where(values.HasObjects).ToArray() is [_, ..] lists)
        {
            return new(OneLine($"A list of objects is stored at {Name(lists)}, and a plain ConfigurationBuilder cannot show whether the earlier "
                + $"{UnknownSource} has keys for those objects. Call AddCoordination after you add that source, or use a ConfigurationManager."));
        }

        using var scope = new SnapshotScope(new() { [provider] = values });
        IEnumerable<EarlierSources> withLists = All.OfType<StoredProvider>().Select(static other => other.Earlier).Where(static other => other.Stored.HasLists);
        string[] keys = [.. withLists.SelectMany(other => other.OverwritingDefaults(changed)).Distinct(StringComparer.OrdinalIgnoreCase)];
        return keys.Length == 0 ? null : new(OneLine(
            $"A stored list replaces an element of an earlier source, such as appsettings.json, but lacks its keys {Name(keys)}. "
            + "Store those keys too, or remove that element from the earlier source."));
    }

    private static IEnumerable<string> ListsIn(ConfigurationValues values, IEnumerable<string> keys) =>
        keys.Select(values.ListOf).OfType<string>().Distinct(StringComparer.OrdinalIgnoreCase);

    private static IEnumerable<string> KeysAt(IConfigurationProvider source, string path)
    {
        IEnumerable<string> under = source.GetChildKeys([], path).Distinct(StringComparer.OrdinalIgnoreCase)
            .SelectMany(name => KeysAt(source, ConfigurationPath.Combine(path, name)));
        return source.TryGet(path, out string? value) && value is not null ? under.Prepend(path) : under;
    }

    /// <summary>Lists the hidden keys whose null the binder would assign to a property, in the lists that contain some keys.</summary>
    private IEnumerable<string> OverwritingDefaults(IEnumerable<string> keys) =>
        ListsIn(Stored, keys).SelectMany(HiddenAt)
            .Where(key => !KeySections.IsIndex(ConfigurationPath.GetSectionKey(key)) && !HasChildren(key) && HasChildren(KeyReads.ParentOf(key)));

    private bool HasChildren(string path) => All.Aggregate(Enumerable.Empty<string>(), (names, source) => source.GetChildKeys(names, path)).Any();
}
