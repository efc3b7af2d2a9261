namespace Coordination.Cli.Shell;

/// <summary>The lines that the user typed recently. Only its owner can read the history file, which may contain secrets.</summary>
internal sealed class ShellHistory
{
    private const int MaxLines = 1000;
    private const int MaxLineLength = 4096;

    private readonly Output _output;
    private string? _file;

    public ShellHistory(string? directory, Output output)
    {
        _output = output;
        _file = directory is null ? null : Path.Combine(directory, "history");
        Access(file => Lines.AddRange(Read(file)));
    }

    /// <summary>The lines, oldest first.</summary>
    public List<string> Lines { get; } = [];

    public void Add(string line)
    {
        if (line is "" or [' ', ..] || (Lines is [.., var last] && last == line))
            return;

        // Read the history file again before writing it, because another shell may have added lines.
        Lines.Add(line);
        if (line.Length <= MaxLineLength)
            Access(file => PrivateFile.Write(file, Read(file).Append(line).TakeLast(MaxLines).Select(static saved => saved + "\n")));
    }

    private static string[] Read(string file) => File.Exists(file)
        ? InputFile.Decode(InputFile.ReadSmall(file), file).Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries)
        : [];

    private void Access(Action<string> action)
    {
        try
        {
            if (_file is not null)
                action(_file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CliException)
        {
            _file = null;
            _output.Warning($"The history is not saved. {e.Message}");
        }
    }
}
