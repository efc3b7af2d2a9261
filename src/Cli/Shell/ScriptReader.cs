using System.Text;

namespace Coordination.Cli.Shell;

/// <summary>Reads the lines of a script. Unlike <see cref="TextReader.ReadLine"/>, it limits their length, and refuses an unreadable command.</summary>
internal sealed class ScriptReader(TextReader reader, string name)
{
    private const int MaxLineLength = 16 * 1024 * 1024;

    // Whether the last line ended with CR. The next call then skips a leading LF, because looking ahead would block on a pipe.
    private bool _followsReturn;

    /// <summary>The number of the line that was read last.</summary>
    public int LineNumber { get; private set; }

    /// <summary>Reads a whole script, so that an unreadable line is refused before any command runs.</summary>
    public static void Check(byte[] script, string name)
    {
        using StreamReader text = InputFile.OpenText(new MemoryStream(script));
        var lines = new ScriptReader(text, name);
        while (lines.ReadLine() is not null)
            continue;
    }

    public string? ReadLine()
    {
        if (ReadUnchecked() is not { } line)
            return null;

        LineNumber++;
        return InputFile.IsUnreadable(line) && !ShellSession.IsComment(line) ? throw InputFile.Unreadable(name, LineNumber) : line;
    }

    private string? ReadUnchecked()
    {
        var line = new StringBuilder();
        while (reader.Read() is >= 0 and int next)
        {
            bool isSkipped = _followsReturn && next == '\n';
            _followsReturn = next == '\r';
            if (isSkipped)
                continue;
            if (next is '\r' or '\n')
                return line.ToString();
            if (line.Append((char)next).Length > MaxLineLength)
                throw CliException.Usage(Invariant($"A line of the script is longer than the limit of {MaxLineLength:N0} characters."));
        }

        return line.Length > 0 ? line.ToString() : null;
    }
}
