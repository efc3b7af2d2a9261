using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Storage;

namespace Coordination.Cli.Backups;

/// <summary>
/// Reads a server's directories from its <c>zoo.cfg</c>. Other settings are not validated, because they may refer to files that were lost.
/// </summary>
internal static class ConfiguredDirectories
{
    /// <param name="resolve">Converts a relative path to an absolute one.</param>
    public static StorageOptions Read(string file, Func<string, string> resolve)
    {
        List<PropertyEntry> entries = EditedText.ParseProperties(ServerConfiguration.ReadText(file, $"Cannot read {file}"));
        return RestoreSource.StorageOf(
            Find("dataDir") ?? throw CliException.Usage($"{file} has no dataDir. Name the server's zoo.cfg, or its directories."),
            Find("dataLogDir"));

        string? Find(string key)
        {
            if (entries.Where(entry => entry.Key == key).Select(static entry => entry.Value.Trim()).LastOrDefault() is not { Length: > 0 } path)
                return null;

            // The server resolves relative paths against its own working directory, so accept one only if the directory exists.
            return Path.IsPathRooted(path) || PathAccess.DirectoryExists(resolve(path))
                ? resolve(path)
                : throw CliException.Usage(
                    $"{key} in {file} is relative, and {resolve(path)} does not exist. Run the command in the server's working directory.");
        }
    }
}
