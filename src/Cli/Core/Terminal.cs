using System.Text;
using Coordination.Protocol;

namespace Coordination.Cli;

/// <summary>The streams and environment of a run. Tests supply their own, so that commands run in process and in parallel.</summary>
internal class Terminal
{
    private const int MaxAnswerLength = 64 * 1024;

    public required Stream Input { get; init; }

    public required Stream Output { get; init; }

    public required Stream Error { get; init; }

    public required IReadOnlyDictionary<string, string> Variables { get; init; }

    public required string WorkingDirectory { get; init; }

    public bool IsInputTerminal { get; init; }

    public bool IsOutputTerminal { get; init; }

    public bool IsErrorTerminal { get; init; }

    /// <summary>Whether the streams are the process's own, so that a child process can inherit them.</summary>
    public virtual bool IsProcess => false;

    /// <summary>The width of the terminal, in columns.</summary>
    public virtual int Width => 120;

    /// <summary>Whether standard output is a pipe that its reader has closed.</summary>
    public virtual bool IsOutputClosed => false;

    /// <summary>Whether a key can be read without blocking, for example while the user pastes text.</summary>
    public virtual bool IsKeyAvailable => false;

    /// <summary>Whether SIGTERM has arrived. Unlike Ctrl+C, it also ends the shell.</summary>
    public bool IsTerminating { get; protected set; }

    /// <summary>Returns an environment variable, or null if it is missing or blank.</summary>
    public string? Variable(string name) =>
        Variables.TryGetValue(name, out string? value) && !string.IsNullOrWhiteSpace(value) ? value : null;

    /// <summary>Returns the absolute path of a file that the user named. A leading <c>~/</c> is the home directory.</summary>
    public string ResolveFile(string file)
    {
        if (string.IsNullOrWhiteSpace(file) || file.Contains('\0'))
            throw CliException.Usage("The file name is empty or invalid.");
        if (PastedContent.IsContentInsteadOfPath(file))
            throw CliException.Usage($"A file name {PastedContent.Refusal}.");
        InputFile.RequireReadableArgument(file, "rename the file");
        return file is ['~', '/' or '\\', .. var rest] && (Variable("HOME") ?? Variable("USERPROFILE")) is { } home
            ? Path.GetFullPath(rest, home)
            : Path.GetFullPath(file, WorkingDirectory);
    }

    /// <summary>Cancels the token source on SIGINT or SIGTERM, until the result is disposed. A second signal ends the process.</summary>
    public virtual IDisposable? OnInterrupt(CancellationTokenSource source) => null;

    /// <summary>Reads a key for the line editor. Ctrl+C is returned as an ordinary key, and the end of the input as Ctrl+D.</summary>
    public virtual async Task<ConsoleKeyInfo> ReadKeyAsync(CancellationToken cancellationToken)
    {
        Decoder decoder = Encoding.UTF8.GetDecoder();
        (byte[] next, char[] decoded) = (new byte[1], new char[2]);
        while (await Input.ReadAsync(next, cancellationToken) > 0)
        {
            if (decoder.GetChars(next, decoded, flush: false) > 0)
                return new(decoded[0], ConsoleKey.None, shift: false, alt: false, control: false);
        }

        return new('\u0004', ConsoleKey.D, shift: false, alt: false, control: true);
    }

    /// <summary>Reads the answer to a prompt, or null at the end of the input. A hidden answer is not echoed.</summary>
    public virtual async Task<string?> ReadLineAsync(bool hidden, CancellationToken cancellationToken)
    {
        List<byte> line = [];
        byte[] next = new byte[1];
        while (await Input.ReadAsync(next, cancellationToken) > 0)
        {
            if (next[0] == '\n')
                return Encoding.UTF8.GetString([.. line]).TrimEnd('\r');
            line.Add(next[0]);
            if (line.Count > MaxAnswerLength)
                throw CliException.Usage(Invariant($"The answer is longer than the limit of {MaxAnswerLength:N0} bytes."));
        }

        return line.Count > 0 ? Encoding.UTF8.GetString([.. line]) : null;
    }
}
