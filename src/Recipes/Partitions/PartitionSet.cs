using System.Security.Cryptography;
using System.Text;

namespace Coordination.Recipes;

/// <summary>The partitions that one member lists. Sets with the same names have the same digest, whatever their order.</summary>
internal sealed class PartitionSet
{
    public const int DigestLength = 16;

    public static readonly PartitionSet Empty = new([]);

    private readonly Dictionary<string, string> _names = new(StringComparer.Ordinal);

    public PartitionSet(IEnumerable<string?> names)
    {
        foreach (string? name in names)
        {
            if (string.IsNullOrEmpty(name) || LockName.SizeViolation(name) is not null)
                InvalidNames++;
            else
                _names.TryAdd(KeyOf(name), name);
        }

        Keys = [.. _names.Keys.Order(StringComparer.Ordinal)];
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (string key in Keys)
        {
            hash.AppendData(Encoding.UTF8.GetBytes(key));

            // This byte never occurs in UTF-8.
            hash.AppendData([0xff]);
        }

        Digest = Convert.ToHexStringLower(hash.GetHashAndReset())[..DigestLength];
    }

    /// <summary>The names as other members read them, in ordinal order.</summary>
    public string[] Keys { get; }

    public string Digest { get; }

    /// <summary>How many null, empty or oversized names were left out.</summary>
    public int InvalidNames { get; }

    public bool Contains(string key) => _names.ContainsKey(key);

    public string NameOf(string key) => _names[key];

    // An unpaired surrogate does not survive UTF-8.
    private static string KeyOf(string name) =>
        name.AsSpan().ContainsAnyInRange('\ud800', '\udfff') ? Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(name)) : name;
}
