using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>Finds the accepted changes to live options that <c>IOptions</c> misses, because it keeps the first object that it returned.</summary>
/// <param name="returned">Gets that object, or null if there is none yet.</param>
internal sealed class FrozenOptions(LiveOptions live, Func<object?> returned)
{
    private volatile bool _isFilledByStartup;

    public OptionsGuard Guard => live.Guard;

    public static IEnumerable<FrozenOptions> Of(IEnumerable<LiveOptions> all, DotNetInternals internals) =>
        from options in all
        where options.Name.Length == 0
        let cached = internals.CachedValueOf(options.Guard.Type)
        where cached is not null
        select new FrozenOptions(options, cached);

    /// <summary>An object that startup validation puts into <c>IOptions</c> is no evidence that the application reads it.</summary>
    public void BeforeStartupFills()
    {
        if (returned() is null)
            _isFilledByStartup = true;
    }

    public IEnumerable<ConfigurationWarning> Warnings(SnapshotProvider provider, IConfiguration configuration)
    {
        object? frozen = returned();
        object? current = live.Valid;
        if (_isFilledByStartup || LiveOptions.RunOf(frozen) is not { } first || LiveOptions.RunOf(current) is not { } last)
            return [];

        string[] missed =
        [
            .. first.Reads.Paths.Union(last.Reads.Paths, StringComparer.OrdinalIgnoreCase)
                .Where(key => first.Values.Of(provider).Differs(last.Values.Of(provider), key))
                .Where(key => ValueIn(first, key) != ValueIn(last, key))
                .Order(ConfigurationKeyComparer.Instance),
        ];

        // A changed key can leave the object as it is, for example if it repeats the default of its property.
        if (missed.Length == 0 || FieldComparison.ProvesEqual(frozen, current))
            return [];

        Type type = live.Guard.Type;
        return missed.Select(key => new ConfigurationWarning(
            key, $"'{key}' has changed, but IOptions<{type.Name}> keeps its first value. Use IOptionsMonitor<{type.Name}>, or restart the instance."));

        // Another source can override the stored value, or have the same one.
        string? ValueIn(OptionsAttempt run, string key)
        {
            using var scope = new SnapshotScope(run.Values);
            return configuration[key];
        }
    }
}
