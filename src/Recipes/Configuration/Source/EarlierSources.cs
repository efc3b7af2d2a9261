using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>Keeps the keys of earlier sources from showing through a provider's whole lists and flags.</summary>
/// <remarks>
/// A provider cannot remove a key of an earlier source. It can only omit the key from a listing, and answer null for it. The binder assigns
/// that null in place of a property's default, so <see cref="ConflictIn"/> rejects values that would hide such a key.
/// </remarks>
/// <param name="configuration">The configuration that contains the provider, or null if a builder has not told the provider about it.</param>
internal sealed class EarlierSources(StoredProvider provider, IConfigurationRoot? configuration)
{
    private const int MaxNamed = 5;

    private volatile IConfigurationRoot? _configuration = configuration;

    /// <summary>The keys that <see cref="RefuseHarmfulRead"/> found last, or null. A source that is added later can only remove some.</summary>
    private volatile string[]? _harmful;

    /// <summary>
    /// Whether sources that supply hidden keys may still follow, until <see cref="CheckWith"/>. The first load then cannot reject a list for lack
    /// of those keys, and <see cref="RefuseHarmfulRead"/> takes its place.
    /// </summary>
    public bool IsIncomplete { get; set; }

    /// <summary>Takes the place of the configuration for a plain builder, until <see cref="CheckWith"/>.</summary>
    public SourceCopies? Copies { get; set; }

    /// <summary>Whether <see cref="Providers"/> lacks one. Nothing shows that it contradicts a stored object, so it adds its keys to each.</summary>
    public bool HasUnknown => Copies is { HasUnknown: true };

    private ConfigurationValues Stored => SnapshotScope.ValuesOf(provider);

    private List<IConfigurationProvider> All => [.. _configuration?.Providers ?? Copies?.Providers ?? []];

    /// <summary>The earlier providers, latest first, or null if they are not known.</summary>
    private IConfigurationProvider[]? Providers => All is var all && all.IndexOf(provider) is >= 0 and var position ? [.. all.Take(position).Reverse()] : null;

    public static string Name(IEnumerable<string> keys) => string.Join(", ", keys.Take(MaxNamed + 1).Select(static (key, i) => i < MaxNamed ? $"'{key}'" : "..."));

    public static IEnumerable<string> KeysAt(IConfigurationProvider source, string path)
    {
        IEnumerable<string> under = source.GetChildKeys([], path).Distinct(StringComparer.OrdinalIgnoreCase)
            .SelectMany(name => KeysAt(source, ConfigurationPath.Combine(path, name)));
        return source.TryGet(path, out _) ? under.Prepend(path) : under;
    }

    /// <summary>Replaces the copies with the real providers of the complete configuration, and checks the lists against them.</summary>
    /// <returns>Whether keys may have become hidden.</returns>
    public bool CheckWith(IConfigurationRoot root)
    {
        (bool hadUnknown, SourceCopies? copies, _configuration, Copies) = (HasUnknown, Copies, root, null);
        copies?.Dispose();
        using var scope = new SnapshotScope();
        if (ConflictIn(Stored, Stored.Lists) is { } conflict)
            throw CannotLoad(conflict);

        IsIncomplete = false;
        return hadUnknown && Stored.Lists.SelectMany(HiddenAt).Any();
    }

    /// <summary>Throws if the application reads a key whose null would overwrite a default, or lists a section that contains one.</summary>
    /// <remarks>Refusing only the key is not enough, because the binder silently omits an element that throws.</remarks>
    public void RefuseHarmfulRead(string path)
    {
        if (!IsIncomplete || !provider.Values.HasLists || SnapshotScope.Current is { Reads: null } || (_harmful is { } known && !Includes(known, path)))
            return;

        using var scope = new SnapshotScope();
        string[] harmful = _harmful = [.. NotHideable(Stored.Lists)];
        if (Includes(harmful, path))
            throw CannotLoad(Conflict(harmful, " A later source can supply them if you add it before the list is read."));

        static bool Includes(string[] keys, string path) => keys.Any(key => KeySections.IsAtOrUnder(key, path));
    }

    public IEnumerable<string> Remaining(IEnumerable<string> earlierNames, string? section)
    {
        if (section is null)
            return earlierNames;

        string[] names = [.. earlierNames.Where(name => ConfigurationPath.Combine(section, name) is var path && !Stored.Has(path) && !Stored.Drops(path))];
        if (names.Length == 0 || Stored.ElementOf(section) is not { } element || Providers is not { } providers)
            return names;

        ILookup<string, IConfigurationProvider> suppliers = providers
            .SelectMany(earlier => earlier.GetChildKeys([], section), static (earlier, name) => (earlier, name))
            .ToLookup(static pair => pair.name, static pair => pair.earlier, StringComparer.OrdinalIgnoreCase);
        IConfigurationProvider[] agreeing = [.. suppliers.SelectMany(static group => group).Distinct().Where(earlier => !Stored.IsContradictedBy(earlier, element))];
        return names.Where(name => suppliers[name].Any(agreeing.Contains)
            || (HasUnknown && !Stored.HasText(element) && suppliers[name].All(earlier => IsEmptyAt(earlier, ConfigurationPath.Combine(section, name)))));
    }

    /// <summary>Answers for a key that is not stored, if the source that would supply it must not.</summary>
    /// <param name="value">The value of a source that may supply it, or null.</param>
    public bool TryReplace(string key, out string? value)
    {
        value = null;
        if (Stored.Drops(key))
            return HasUnknown || Providers?.Any(earlier => earlier.TryGet(key, out _)) != false || Copies?.WasHidden(key) == true;
        if (Stored.ElementOf(key) is not { } element || Providers is not { } providers)
            return false;
        if (HasUnknown && Stored.HasText(element))
            return true;

        IConfigurationProvider[] suppliers = Array.FindAll(providers, earlier => earlier.TryGet(key, out _));
        IConfigurationProvider? agreeing = Array.Find(suppliers, earlier => !Stored.IsContradictedBy(earlier, element));
        if (HasUnknown && suppliers is [var latest, ..] && IsEmptyAt(latest, key))
            return Copies?.WasHidden(key) == true;

        agreeing?.TryGet(key, out value);
        return agreeing != suppliers.FirstOrDefault() || Copies?.WasHidden(key) == true;
    }

    /// <summary>Lists the keys of earlier sources at or under a path that read as null because of this provider.</summary>
    public IEnumerable<string> HiddenAt(string path) => (Providers ?? []).SelectMany(earlier => KeysAt(earlier, path).Where(key => HasValue(earlier, key)))
        .Where(key => !Stored.Keys.ContainsKey(key) && TryReplace(key, out string? value) && value is null && !IsSuppliedLater(key));

    /// <summary>Checks the list elements that a change concerns, in this provider and in those for which it is an earlier source.</summary>
    /// <returns>Why the values must be rejected, or null.</returns>
    public InvalidDataException? ConflictIn(ConfigurationValues values, IEnumerable<string> changed)
    {
        if (IsIncomplete && !HasUnknown && !provider.State.HasStarted)
            return null;

        using var scope = new SnapshotScope(new() { [provider] = values });
        IEnumerable<EarlierSources> withLists = All.OfType<StoredProvider>().Select(static other => other.Earlier).Where(static other => other.Stored.HasLists);
        string[] keys = [.. withLists.SelectMany(other => other.NotHideable(changed))];
        return keys.Length == 0 ? null
            : Conflict(keys, withLists.Any(static other => other.HasUnknown) ? " If a vault or a similar source has them, call AddCoordination after you add it." : "");
    }

    private static InvalidDataException Conflict(string[] keys, string advice) => new(OneLine(
        "A stored list replaces an element of an earlier source, such as appsettings.json, but lacks its keys "
        + $"{Name(keys.Distinct(StringComparer.OrdinalIgnoreCase))}. Store those keys too, or remove that element from the earlier source.{advice}"));

    private static bool HasValue(IConfigurationProvider source, string key) => source.TryGet(key, out string? value) && value is not null;

    /// <summary>An empty value is the usual placeholder for a secret, which a source that is not known yet may supply.</summary>
    private static bool IsEmptyAt(IConfigurationProvider source, string path) =>
        KeysAt(source, path).All(key => !source.TryGet(key, out string? value) || string.IsNullOrEmpty(value));

    private InvalidOperationException CannotLoad(InvalidDataException conflict) =>
        new(OneLine($"Cannot load configuration from {provider.Settings.Root}. {conflict.Message}"), conflict);

    /// <summary>Lists the keys for which a null would do harm, in the lists that contain some keys.</summary>
    private IEnumerable<string> NotHideable(IEnumerable<string> keys) => keys.Select(Stored.ListOf).OfType<string>()
        .Distinct(StringComparer.OrdinalIgnoreCase).SelectMany(list => HasUnknown ? ErasingUnknown(list) : OverwritingDefaults(list));

    /// <summary>Lists the hidden keys whose null the binder would assign to a property.</summary>
    private IEnumerable<string> OverwritingDefaults(string list) => HiddenAt(list)
        .Where(key => !KeySections.IsIndex(ConfigurationPath.GetSectionKey(key)) && !HasChildren(key) && HasChildren(KeyReads.ParentOf(key)));

    /// <summary>Lists the further values of the elements that contradict a stored object. A null would also hide an unknown source's value.</summary>
    private IEnumerable<string> ErasingUnknown(string list) =>
        from earlier in Providers ?? []
        from key in KeysAt(earlier, list)
        where !Stored.Has(key) && !Stored.Drops(key) && !IsEmptyAt(earlier, key) && !IsSuppliedLater(key)
        where Stored.ElementOf(key) is { } element && !Stored.HasText(element) && Stored.IsContradictedBy(earlier, element)
        select key;

    private bool IsSuppliedLater(string key) => All.SkipWhile(other => other != provider).Skip(1).Any(later => HasValue(later, key));

    private bool HasChildren(string path) => All.Aggregate(Enumerable.Empty<string>(), (names, source) => source.GetChildKeys(names, path)).Any();
}
