using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>Hides the elements of earlier sources that a provider's whole lists do not have, and the filters of the flags that it turns off.</summary>
/// <param name="configuration">The configuration that contains the provider, or null if a builder has not told the provider about it.</param>
internal sealed class ListReplacement(SnapshotProvider provider, IConfigurationRoot? configuration)
{
    private const string Filters = ":EnabledFor";

    public IEnumerable<string> Remaining(IEnumerable<string> earlierNames, string? section) =>
        earlierNames.Where(name => section is null || !Drops(ConfigurationPath.Combine(section, name)));

    /// <summary>Whether a key that is not stored must read as null. A provider has no other way to remove a key of an earlier source.</summary>
    /// <remarks>The binder assigns that null in place of a default, which matters in an element that a later source adds.</remarks>
    public bool Hides(string key) => Drops(key)
        && (configuration?.Providers.ToList() is not { } all || !all.Contains(provider)
            || all.TakeWhile(other => other != provider).Any(earlier => earlier.TryGet(key, out _)));

    /// <summary>Microsoft.FeatureManagement ignores <c>false</c> if a flag has a filter, so that value ends the list of filters.</summary>
    private bool Drops(string key)
    {
        ConfigurationValues values = SnapshotScope.ValuesOf(provider);
        int end = key.IndexOf(Filters, StringComparison.OrdinalIgnoreCase);
        return values.Drops(key) || (end > 0 && key.AsSpan(end + Filters.Length) is [] or [':', ..]
            && bool.TryParse(values.Keys.GetValueOrDefault(key[..end]), out bool isOn) && !isOn && !values.Has(key[..(end + Filters.Length)]));
    }
}
