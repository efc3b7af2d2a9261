using System.Collections.Concurrent;
using Coordination.Client;
using Microsoft.Extensions.Logging;

namespace Coordination.ServiceDiscovery;

/// <summary>The instances that each address, such as <c>http://stock</c>, last resolved to. It outlives providers and HTTP handlers.</summary>
internal sealed class InstanceTable(TimeProvider time, ILoggerFactory loggers)
{
    private readonly OneLineLogger _logger = new(loggers.CreateLogger("Coordination.ServiceDiscovery"));
    private readonly ConcurrentDictionary<string, Entry> _entries = new(StringComparer.Ordinal);
    private readonly Lock _gate = new();

    public InstanceEndpoint[] InstancesOf(string address) => _entries.TryGetValue(address, out Entry? entry) ? entry.Current : [];

    /// <summary>Returns the instance that a request was resolved to, even if the latest change has removed it.</summary>
    /// <remarks>Instances with different paths can share a port, so the longest path wins.</remarks>
    public InstanceEndpoint? Find(string address, Uri request) => _entries.TryGetValue(address, out Entry? entry)
        ? entry.Current.Concat(entry.Previous).Where(instance => instance.Serves(request))
            .MaxBy(static instance => instance.Url.AbsolutePath.Length)
        : null;

    /// <param name="urls">The URLs of the instances, each with its <see cref="InstanceEndpoint.Target"/>.</param>
    public void Update(string address, ServiceCatalog source, Dictionary<Uri, string?> urls)
    {
        lock (_gate)
        {
            InstanceEndpoint[] previous = InstancesOf(address);
            var known = previous.ToDictionary(static instance => instance.Url);
            if (urls.Count == 0)
            {
                // With keyed clients, the service may be registered in another client's ensemble.
                if (_entries.TryGetValue(address, out Entry? entry) && entry.Source == source)
                    _entries.TryRemove(address, out _);
            }
            else
            {
                InstanceEndpoint[] current = [.. urls.Keys.Select(url => known.GetValueOrDefault(url) ?? new(address, url, time, _logger))];
                Array.ForEach(current, instance => instance.Target = urls[instance.Url]);
                if (!current.ToHashSet().SetEquals(previous))
                    _entries[address] = new(source, current, previous);
            }
        }
    }

    private sealed record Entry(ServiceCatalog Source, InstanceEndpoint[] Current, InstanceEndpoint[] Previous);
}
