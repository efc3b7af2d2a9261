using System.Text.Json;

namespace Coordination.Recipes;

/// <summary>
/// The last known values in a file: a flat JSON object, replaced as a whole, at first readable by its owner only since values may be secret. It is
/// there for the day on which the values are gone, so it never takes over that there are none.
/// </summary>
/// <param name="path">The file.</param>
/// <param name="log">Where a failure is told; it never stops the application.</param>
internal sealed class FallbackFile(string path, ConfigurationLog log)
{
    /// <summary>Reads the values.</summary>
    /// <returns>Null if there is no readable file, or nothing in it.</returns>
    public Dictionary<string, string?>? TryRead()
    {
        try
        {
            if (!File.Exists(path))
                return null;

            // Another process that shares the file must be able to replace it meanwhile.
            using var stream = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            using var document = JsonDocument.Parse(stream);
            var keys = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
            foreach (JsonProperty property in document.RootElement.EnumerateObject())
            {
                keys[property.Name] = ConfigurationKeys.DepthViolation(property.Name) is { } tooDeep
                    ? throw new JsonException(tooDeep)
                    : property.Value.GetString();
            }

            return keys.Count > 0 ? keys : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException or InvalidOperationException)
        {
            log.FallbackFailed(path, e);
            return null;
        }
    }

    /// <summary>Replaces the file, if there are values.</summary>
    /// <param name="keys">The values.</param>
    public void Write(IReadOnlyDictionary<string, string?> keys)
    {
        if (keys.Count == 0)
            return;

        // Several processes can share the file, so each write has its own temporary file.
        string temporary = $"{path}.{Guid.NewGuid():N}.new";
        try
        {
            try
            {
                WriteNew(temporary, keys);
                File.Move(temporary, path, overwrite: true);
            }
            finally
            {
                File.Delete(temporary);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            log.FallbackFailed(path, e);
        }
    }

    private void WriteNew(string temporary, IReadOnlyDictionary<string, string?> keys)
    {
        // Without WriteThrough, a power failure can leave the new name with no content.
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write, Options = FileOptions.WriteThrough };
        if (!OperatingSystem.IsWindows())
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        using var stream = new FileStream(temporary, options);
        if (!OperatingSystem.IsWindows() && File.Exists(path))
            File.SetUnixFileMode(stream.SafeFileHandle, File.GetUnixFileMode(path));
        using var writer = new Utf8JsonWriter(stream, new() { Indented = true });
        writer.WriteStartObject();
        foreach ((string key, string? value) in keys.OrderBy(static p => p.Key, StringComparer.Ordinal))
            writer.WriteString(key, value);
        writer.WriteEndObject();
    }
}
