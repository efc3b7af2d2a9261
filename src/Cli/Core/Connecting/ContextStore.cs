using Coordination.Server.Storage;

namespace Coordination.Cli;

/// <summary>
/// Stores the user's contexts (named sets of connection settings), one per file. A separate file names the default context.
/// </summary>
internal sealed class ContextStore(Terminal terminal)
{
    /// <summary>The tool's directory for contexts and shell history, or null if no home directory is set.</summary>
    public string? Home =>
        terminal.Variable("COORDINATION_CONFIG_DIR") is { } own ? terminal.ResolveFile(own)
        : (terminal.Variable("XDG_CONFIG_HOME") ?? terminal.Variable("APPDATA")) is { } shared ? Path.Combine(shared, "coordination")
        : terminal.Variable("HOME") is { } home ? Path.Combine(home, ".config", "coordination")
        : null;

    /// <summary>The name of the context that commands use by default.</summary>
    public string? Current
    {
        get => Home is not null && File.Exists(CurrentFile)
            && InputFile.Decode(InputFile.ReadSmall(CurrentFile), CurrentFile).Trim() is [_, ..] name
            ? name
            : null;
        set => PrivateFile.Write(CurrentFile, value + "\n");
    }

    public IEnumerable<string> Names => Home is not null && PathAccess.DirectoryExists(Folder)
        ? Directory.EnumerateFiles(Folder, "*.json").Select(static file => Path.GetFileNameWithoutExtension(file)).Where(IsName)
            .Order(StringComparer.Ordinal)
        : [];

    private string RequiredHome =>
        Home ?? throw CliException.Usage("There is no directory for contexts. Set HOME or COORDINATION_CONFIG_DIR.");

    private string Folder => Path.Combine(RequiredHome, "contexts");

    private string CurrentFile => Path.Combine(RequiredHome, "current-context");

    /// <summary>Whether the text is a context's name, as opposed to the path of a context file.</summary>
    public static bool IsName(string text) =>
        text.Length is > 0 and <= 64 && char.IsLetterOrDigit(text[0])
            && text.All(static c => char.IsLetterOrDigit(c) || c is '-' or '_' or '.')
        && !text.EndsWith(".json", StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns the file of a named context, which need not exist.</summary>
    public string FileOf(string name) => IsName(name)
        ? Path.Combine(Folder, name + ".json")
        : throw CliException.Usage($"'{name}' is not a valid context name. Use up to 64 letters, digits, '-', '_' and '.', without '.json'.");

    /// <summary>Returns the file of an existing context that is given by name or by path.</summary>
    public string Find(string nameOrPath) =>
        !IsName(nameOrPath) ? terminal.ResolveFile(nameOrPath)
        : Home is not null && PathAccess.FileExists(FileOf(nameOrPath)) ? FileOf(nameOrPath)
        : throw new CliException(
            ExitCodes.NotFound, $"The context '{nameOrPath}' does not exist. Run 'coordination context list' to see the contexts.");

    public Task<ConnectionContext> ReadAsync(string nameOrPath, CancellationToken cancellationToken) =>
        ContextFile.ReadAsync(terminal, Find(nameOrPath), cancellationToken);
}
