using System.Text;

namespace Coordination.Cli.Shell;

/// <summary>Reads the lines of a script. Unlike <see cref="TextReader.ReadLine"/>, it limits their length.</summary>
internal sealed class ScriptReader(TextReader reader)
{
    private const int MaxLineLength = 16 * 1024 * 1024;

    // Whether the last line ended with CR. The next call then skips a leading LF, because looking ahead would block on a pipe.
    private bool _followsReturn;

    public string? ReadLine()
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
