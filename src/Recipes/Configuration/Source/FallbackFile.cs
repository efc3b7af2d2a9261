using System.Text.Json;

namespace Coordination.Recipes;

/// <summary>
/// Stores the last known values as a flat JSON object, and replaces the whole file on each write. Only the owner can read a new file,
/// because values may be secret.
/// </summary>
/// <param name="log">Receives file errors, which never stop the application.</param>
/// <param name="owner">The root, chroot and environment whose values the file holds, or null to accept any.</param>
internal sealed class FallbackFile(string path, ConfigurationLog log, string? owner = null)
{
    /// <summary>Earlier releases skip an entry with this prefix, so they can read the file after a rollback.</summary>
    private const string OwnerEntry = ":added::owner";

    /// <summary>Returns the stored values, or null if the file is missing, unreadable or another source's. Only an empty root has no values.</summary>
    public Dictionary<string, string?>? TryRead()
    {
        try
        {
            if (!File.Exists(path))
                return null;

            // Another process that shares the file must be able to replace it meanwhile.
            using var stream = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            using var document = JsonDocument.Parse(stream);
            string? writer = document.RootElement.TryGetProperty(OwnerEntry, out JsonElement entry) ? entry.GetString() : null;
            if (writer is not null && owner is not null && writer != owner)
            {
                ConfigurationLog.LogForeignFallback(log.Logger, path, writer, owner);
                return null;
            }

            var keys = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
            foreach (JsonProperty property in document.RootElement.EnumerateObject().Where(static property => !IsEarlierValue(property.Name)))
                keys[property.Name] = property.Value.GetString();

            if (keys.Keys.Select(ConfigurationKeys.DepthViolation).FirstOrDefault(static violation => violation is not null) is { } tooDeep)
                throw new JsonException(OneLine(tooDeep));
            return keys.Count > 0 || writer is not null ? keys : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException or InvalidOperationException)
        {
            ConfigurationLog.LogFallbackFailed(log.Logger, path, e);
            return null;
        }
    }

    /// <param name="isEmptied">Whether no keys may replace an existing file. Otherwise it stays, because it must survive a loss of the znodes.</param>
    /// <returns>False if the write failed. The failure of a retry is not logged.</returns>
    public bool Write(IReadOnlyDictionary<string, string?> keys, bool isEmptied = false, bool isRetry = false)
    {
        bool replaces = keys.Count > 0 || isEmptied;
        if (!replaces && File.Exists(path))
            return true;

        // Several processes can share the file, so each write has its own temporary file.
        string temporary = $"{path}.{Guid.NewGuid():N}.new";
        try
        {
            new FileInfo(path).Directory?.Create();
            try
            {
                WriteNew(temporary, keys);
                File.Move(temporary, path, replaces);
                return true;
            }
            finally
            {
                File.Delete(temporary);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            if (!isRetry)
                ConfigurationLog.LogFallbackFailed(log.Logger, path, e);
            return false;
        }
    }

    /// <summary>Version 0.4.0 stored these entries beside the keys.</summary>
    private static bool IsEarlierValue(string name) =>
        name.StartsWith(":previous:", StringComparison.Ordinal) || name.StartsWith(":added:", StringComparison.Ordinal);

    private void WriteNew(string temporary, IReadOnlyDictionary<string, string?> keys)
    {
        // Without WriteThrough, a power failure after the rename can leave an empty file.
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write, Options = FileOptions.WriteThrough };
        if (!OperatingSystem.IsWindows())
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        using var stream = new FileStream(temporary, options);
        if (!OperatingSystem.IsWindows() && File.Exists(path))
            File.SetUnixFileMode(stream.SafeFileHandle, File.GetUnixFileMode(path));
        using var writer = new Utf8JsonWriter(stream, new() { Indented = true });
        writer.WriteStartObject();
        if (owner is not null)
            writer.WriteString(OwnerEntry, owner);
        foreach ((string key, string? value) in keys.OrderBy(static p => p.Key, StringComparer.Ordinal))
            writer.WriteString(key, value);
        writer.WriteEndObject();
    }
}
