using System.Collections.Concurrent;
using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>Remembers what the application read between <c>AddConfiguration</c> and <c>Build()</c>.</summary>
internal sealed class EarlyReads(IConfiguration configuration)
{
    private readonly ConcurrentDictionary<string, string?> _keys = new(StringComparer.OrdinalIgnoreCase);
    private readonly ConcurrentDictionary<string, HashSet<string>> _sections = new(StringComparer.OrdinalIgnoreCase);
    private volatile bool _hasStopped;

    public void RecordKey(string key)
    {
        if (!_hasStopped)
            _keys.TryAdd(key, null);
    }

    public void RecordSection(string? path)
    {
        if (!_hasStopped && path is not null)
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
        IEnumerable<string> changed = _keys
            .Where(read => provider.TryGet(read.Key, out _) && configuration[read.Key] != read.Value)
            .Select(static read => read.Key);
        IEnumerable<string> added = _sections.SelectMany(read => provider.Values.ChildrenOf(read.Key)
            .Where(child => !read.Value.Contains(child))
            .Select(child => ConfigurationPath.Combine(read.Key, child)));
        string advice = provider.Source.LoadImmediately
            ? "That code gets the stored value when the application restarts."
            : $"Read it after Build(), or set {nameof(provider.Source.LoadImmediately)} in AddConfiguration.";
        return changed.Union(added, StringComparer.OrdinalIgnoreCase).Order(StringComparer.Ordinal).Select(key =>
            new ConfigurationWarning(key, $"'{key}' was read before the host was built, and its stored value is different. {advice}"));
    }
}
