using System.Collections.Concurrent;
using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>
/// Tells a default from an override before the stored values are loaded. Code such as <c>configuration[key] ??= value</c> would have kept
/// the stored value if it could have read it.
/// </summary>
internal sealed class EarlyAssignments(IConfiguration configuration)
{
    private readonly ConcurrentDictionary<string, string?> _returned = new(StringComparer.OrdinalIgnoreCase);
    private Read? _last;

    [field: ThreadStatic]
    private static bool IsLookingUp { get; set; }

    /// <summary>Looks up the value now, because an assignment overwrites the earlier sources before it reaches this one.</summary>
    public void RecordRead(string key)
    {
        if (!IsLookingUp && !ImmediateLoad.IsReading(configuration))
            _last = new(key, _returned[key] = LookUp(key));
    }

    public void ForgetReads() => _last = null;

    /// <returns>Whether the value is only a default, which an earlier source now holds.</returns>
    public bool RecordAssignment(string key, string? value)
    {
        Read? read = _last;
        ForgetReads();
        bool followsRead = read?.IsOf(key) == true && (read.Value is null || read.Value == value);

        // The same object came from the read, however long ago. An equal string from elsewhere is an override.
        bool writesBack = _returned.TryRemove(key, out string? returned) && ReferenceEquals(returned, value);
        return (followsRead || writesBack) && LookUp(key) == value;
    }

    private string? LookUp(string key)
    {
        IsLookingUp = true;
        try
        {
            return configuration[key];
        }
        finally
        {
            IsLookingUp = false;
        }
    }

    private sealed record Read(string Key, string? Value)
    {
        public bool IsOf(string key) => string.Equals(Key, key, StringComparison.OrdinalIgnoreCase);
    }
}
