using System.Collections.ObjectModel;

namespace Coordination.Recipes;

/// <summary>An immutable map of endpoint names to URIs. It has value equality, because it is a member of a record.</summary>
internal sealed class NamedEndpoints : ReadOnlyDictionary<string, Uri>
{
    private NamedEndpoints(SortedDictionary<string, Uri> endpoints)
        : base(endpoints)
    {
    }

    public static NamedEndpoints None { get; } = new(new(StringComparer.OrdinalIgnoreCase));

    /// <summary>Copies the endpoints. If two names differ only in case, the later entry wins.</summary>
    /// <exception cref="ArgumentException">A URI has no host.</exception>
    public static NamedEndpoints From(IEnumerable<KeyValuePair<string, Uri>>? endpoints)
    {
        SortedDictionary<string, Uri> copy = new(StringComparer.OrdinalIgnoreCase);
        foreach ((string name, Uri uri) in endpoints ?? [])
        {
            copy[name] = HasHost(uri)
                ? uri
                : throw new ArgumentException(
                    OneLine($"The endpoint '{name}' needs an absolute URI, such as http://10.0.0.1:5001, but has '{uri}'."),
                    nameof(endpoints));
        }

        return copy.Count == 0 ? None : new(copy);
    }

    /// <summary>Makes a map of relative URIs. It skips the root, and text that is not an absolute path.</summary>
    public static NamedEndpoints FromPaths(IEnumerable<(string Name, string? Path)> paths)
    {
        SortedDictionary<string, Uri> copy = new(StringComparer.OrdinalIgnoreCase);
        foreach ((string name, string? path) in paths)
        {
            if (path is ['/', _, ..] && Uri.TryCreate(path, UriKind.Relative, out Uri? uri))
                copy[name] = uri;
        }

        return copy.Count == 0 ? None : new(copy);
    }

    public static bool HasHost(Uri? uri) => uri is { IsAbsoluteUri: true, Host.Length: > 0 };

    public override bool Equals(object? obj) =>
        obj is NamedEndpoints other && Count == other.Count
        && this.All(endpoint => other.TryGetValue(endpoint.Key, out Uri? uri) && uri == endpoint.Value);

    public override int GetHashCode() => Values.Aggregate(0, static (hash, uri) => HashCode.Combine(hash, uri));

    public override string ToString() => $"[{string.Join(", ", this.Select(static endpoint => $"{endpoint.Key}={endpoint.Value}"))}]";
}
