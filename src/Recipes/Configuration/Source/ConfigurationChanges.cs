namespace Coordination.Recipes;

/// <summary>Describes a configuration change for the log. Values are omitted unless the application identifies the secret keys.</summary>
/// <param name="isSecret">Identifies the keys whose values are masked, or null to show no values.</param>
internal sealed class ConfigurationChanges(Func<string, bool>? isSecret)
{
    private const int MaxKeys = 20;
    private const int LongestValue = 60;
    private const string Masked = "***";

    /// <summary>Lists the changed keys, for example <c>Old removed, Prices:Vat</c>.</summary>
    public string Describe(IReadOnlyCollection<string> changed, IReadOnlyDictionary<string, string?> after)
    {
        string shown = string.Join(", ", changed.Order(StringComparer.Ordinal).Take(MaxKeys).Select(key =>
            !after.TryGetValue(key, out string? value) ? $"{key} removed" : isSecret is null ? key : $"{key} = {Show(key, value)}"));
        return changed.Count <= MaxKeys ? shown : Invariant($"{shown} and {changed.Count - MaxKeys} more");
    }

    private string Show(string key, string? value) =>
        IsSecret(key) ? Masked : value is { Length: > LongestValue } ? value[..LongestValue] + "..." : value ?? "null";

    private bool IsSecret(string key)
    {
        try
        {
            return isSecret!(key);
        }
        catch (Exception)
        {
            // If the predicate throws, treat the value as secret. Logging must not stop the reloads.
            return true;
        }
    }
}
