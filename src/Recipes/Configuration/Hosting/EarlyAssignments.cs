using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>
/// Tells a default from an override before the stored values are loaded. Code such as <c>configuration[key] ??= value</c> would have kept
/// the stored value if it could have read it.
/// </summary>
internal sealed class EarlyAssignments(IConfiguration configuration)
{
    private Read? _last;

    [field: ThreadStatic]
    private static bool IsLookingUp { get; set; }

    /// <summary>Looks up the value now, because an assignment overwrites the earlier sources before it reaches this one.</summary>
    public void RecordRead(string key)
    {
        if (!IsLookingUp && !ImmediateLoad.IsReading(configuration))
            _last = new(key, LookUp(key));
    }

    public void ForgetRead() => _last = null;

    /// <summary>Whether an assigned value is only a default, which an earlier source now holds.</summary>
    public bool IsDefault(string key, string? value)
    {
        Read? read = _last;
        ForgetRead();
        return read?.IsOf(key) == true && (read.Value is null || read.Value == value) && LookUp(key) == value;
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
