using Coordination.Server.Storage;

namespace Coordination.Cli.Recipes;

/// <summary>Finds a program as a shell does. .NET's own search would prefer a file in the tool's folder or the working directory.</summary>
internal static class ProgramSearch
{
    /// <summary>The exit code that shells use for a file that cannot be executed.</summary>
    public const int CannotRun = 126;

    /// <summary>The exit code that shells use for a command that is not found.</summary>
    public const int NotFound = 127;

    private const UnixFileMode Executable = UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    public static string Find(string name, Terminal terminal)
    {
        bool hasFolder = Path.GetFileName(name) != name;
        string[] folders = hasFolder ? ["."] : (terminal.Variable("PATH") ?? "/usr/bin:/bin").Split(Path.PathSeparator);
        string[] extensions = OperatingSystem.IsWindows()
            ? [.. (terminal.Variable("PATHEXT") ?? ".COM;.EXE;.BAT;.CMD").Split(';', StringSplitOptions.RemoveEmptyEntries), ""]
            : [""];
        string[] files =
        [
            .. folders.SelectMany(_ => extensions, (folder, extension) => Path.Combine(folder.Trim('"'), name + extension))
                .Select(path => Path.GetFullPath(path, terminal.WorkingDirectory))
                .Where(File.Exists),
        ];
        if (Array.Find(files, IsExecutable) is { } program)
            return program;
        if (files is [var first, ..])
            throw new CliException(CannotRun, $"Cannot run {first} because it is not executable. Run 'chmod +x' on it.");
        if (hasFolder)
            RequireMissing(Path.GetFullPath(name, terminal.WorkingDirectory));

        string advice = name.Contains(' ') ? " Pass the program and each argument separately, or run a shell: sh -c '...'."
            : !hasFolder && File.Exists(Path.Combine(terminal.WorkingDirectory, name)) ? $" To run the file in this folder, write ./{name}."
            : "";

        // Show only the first word, because the user may have quoted a whole command line that contains a secret.
        string shown = hasFolder || !name.Contains(' ') ? name : name.Split(' ')[0] + " ...";
        throw new CliException(NotFound, $"The command '{shown}' was not found{(hasFolder ? "" : " on the PATH")}.{advice}");
    }

    /// <summary>Refuses a path that is not simply missing. As in a shell, this does not apply to the folders of the PATH.</summary>
    private static void RequireMissing(string path)
    {
        try
        {
            if (PathAccess.DirectoryExists(path))
                throw new CliException(CannotRun, $"Cannot run {path} because it is a folder.");
        }
        catch (PathDeniedException e)
        {
            throw new CliException(CannotRun, $"Cannot run {path}: Permission denied. {PathAccess.Remedy}", e);
        }
    }

    private static bool IsExecutable(string file) =>
        OperatingSystem.IsWindows() || (File.GetUnixFileMode(file) & Executable) != UnixFileMode.None;
}
