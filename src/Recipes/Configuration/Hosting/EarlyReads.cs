using System.Collections.Concurrent;
using System.Diagnostics;
using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>Remembers what the application read between <c>AddConfiguration</c> and <c>Build()</c>.</summary>
/// <param name="load">Runs before the first read. Its result is null if the source waits for the host.</param>
internal sealed class EarlyReads(IConfiguration configuration, Lazy<ConfigurationValues?> load)
{
    private readonly ConcurrentDictionary<string, string?> _keys = new(StringComparer.OrdinalIgnoreCase);
    private readonly ConcurrentDictionary<string, HashSet<string>> _sections = new(StringComparer.OrdinalIgnoreCase);
    private readonly ConcurrentDictionary<string, bool> _defaults = new(StringComparer.OrdinalIgnoreCase);
    private volatile bool _hasStopped;

    public void RecordKey(string key)
    {
        if (BeginRead())
            _keys.TryAdd(key, null);
    }

    public void RecordDefault(string key) => _defaults[key] = true;

    public void RecordSection(string? path)
    {
        if (!BeginRead() || path is null || _sections.ContainsKey(path))
            return;

        // The binder reads no key of an empty section, so a listing alone does not show which keys its caller wants.
        if (IsIdentityWebRegistering())
            RecordKey(ConfigurationPath.Combine(path, "EnablePiiLogging"));
        else
            _sections.TryAdd(path, new(StringComparer.OrdinalIgnoreCase));
    }

    public void Stop() => _hasStopped = true;

    /// <summary>Looks up what the reads returned. Call it after <see cref="Stop"/>, and before the stored values are loaded.</summary>
    public void CaptureValues()
    {
        foreach (string key in _keys.Keys)
            _keys[key] = configuration[key];

        ILookup<string, string> read = _keys.Keys.ToLookup(KeyReads.ParentOf, static key => ConfigurationPath.GetSectionKey(key), StringComparer.OrdinalIgnoreCase);
        foreach ((string section, HashSet<string> children) in _sections)
        {
            children.UnionWith(configuration.GetSection(section).GetChildren().Select(static child => child.Key));

            // More keys matter only to code that read exactly the children that it found, and not to Exists or to reads by name.
            if (!children.SetEquals(read[section]))
                _sections.TryRemove(section, out _);
        }
    }

    /// <summary>Names each key for which the same read would now return a stored value that the application did not get.</summary>
    public IEnumerable<ConfigurationWarning> Warnings(CoordinationConfigurationProvider provider)
    {
        ConfigurationValues? loaded = load.IsValueCreated ? load.Value : null;
        IEnumerable<(string Key, string Problem)> changed = _keys
            .Where(read => (provider.TryGet(read.Key, out _) || loaded?.Has(read.Key) == true) && configuration[read.Key] != read.Value)
            .Select(read => (read.Key, _defaults.ContainsKey(read.Key)
                ? "was read and then assigned before the host was built. The assignment counts as a default, so the stored value wins."
                : "was read before the host was built, and its stored value is different."));
        IEnumerable<(string Key, string Problem)> added = _sections.SelectMany(read => provider.Values.ChildrenOf(read.Key)
            .Where(child => !read.Value.Contains(child))
            .Select(child => (ConfigurationPath.Combine(read.Key, child), "was not loaded yet when its section was read before the host was built.")));
        string advice = loaded is not null
            ? "That code gets the stored value when the application restarts."
            : $"Read it after Build(), or set {nameof(provider.Source.LoadImmediately)} in AddConfiguration.";
        return changed.UnionBy(added, static read => read.Key, StringComparer.OrdinalIgnoreCase)
            .OrderBy(static read => read.Key, StringComparer.Ordinal)
            .Select(read => new ConfigurationWarning(read.Key, $"'{read.Key}' {read.Problem} {advice}"));
    }

    public void ThrowIfOutdated(CoordinationConfigurationProvider provider)
    {
        if (Warnings(provider).FirstOrDefault(warning => !_defaults.ContainsKey(warning.Key)) is { Key: var key })
            throw new InvalidOperationException(OneLine($"'{key}' was read before the client's connection settings were complete, so it did not "
                + $"have its value from {provider.Source.Root}. Configure the client before the first read of the configuration, or read the key after Build()."));
    }

    private bool BeginRead()
    {
        bool isEarly = !_hasStopped && !ImmediateLoad.IsReading(configuration);
        _ = isEarly ? load.Value : null;
        return isEarly;
    }

    /// <summary>Microsoft.Identity.Web binds its section early to a class with one property, and binds all other keys when they are used.</summary>
    private static bool IsIdentityWebRegistering() => new StackTrace().GetFrames()
        .Select(static frame => DiagnosticMethodInfo.Create(frame)?.DeclaringTypeName ?? "")
        .Any(static type => type.StartsWith("Microsoft.Identity.Web.", StringComparison.Ordinal) && type.Contains("AuthenticationBuilder", StringComparison.Ordinal));
}
