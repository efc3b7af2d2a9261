using System.CommandLine;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli;

/// <summary>One run of a command: its arguments, streams, environment and connection. Commands never use <see cref="Console"/>.</summary>
internal sealed class Invocation(ParseResult parsed, Terminal terminal, Output output, Connection connection)
{
    /// <summary>The most levels that a path may have. Creating a path's parents takes time and memory quadratic in its depth.</summary>
    private const int MaxPathDepth = 1000;

    public ParseResult Parsed => parsed;

    public Terminal Terminal => terminal;

    public Output Output => output;

    public Connection Connection => connection;

    public bool Json => output.IsJson;

    /// <summary>The <c>-Dname=value</c> arguments, if the command has <see cref="CliCommand.AcceptsDefinitions"/>.</summary>
    public IReadOnlyList<string> Definitions { get; init; } = [];

    /// <summary>The znode against which relative paths are resolved. Only the interactive shell changes it from the root.</summary>
    public ZnodePath CurrentPath { get; set; }

    /// <summary>Whether the command runs in the interactive shell, where the session stays open after the command ends.</summary>
    public bool InShell { get; init; }

    private bool HasYes => parsed.CommandResult.Command is CliCommand { Yes: { } yes } && Get(yes);

    public T? Get<T>(Option<T> option) => parsed.GetValue(option);

    /// <summary>Returns an argument's value, or its default. An array argument receives everything after <c>--</c> unchanged.</summary>
    public T Get<T>(Argument<T> argument) => parsed.GetValue(argument)!;

    /// <summary>Returns the connected client. The tool disposes it after the command.</summary>
    public Task<CoordinationClient> ConnectAsync(CancellationToken cancellationToken) => connection.ConnectAsync(null, cancellationToken);

    /// <summary>Converts a path as a user typed it: it may be relative, contain <c>..</c> or end with a slash.</summary>
    public ZnodePath ResolvePath(string text)
    {
        if (text.Length == 0)
            throw CliException.Usage("The path is empty. Write / for the root.");

        List<string> names = text[0] == '/' ? [] : [.. CurrentPath.Value.Split('/', StringSplitOptions.RemoveEmptyEntries)];
        foreach (string name in text.Split('/', StringSplitOptions.RemoveEmptyEntries))
        {
            if (name is not ("." or ".."))
                names.Add(name);
            else if (name == ".." && names.Count > 0)
                names.RemoveAt(names.Count - 1);
        }

        if (names.Count > MaxPathDepth)
            throw CliException.Usage(Invariant($"The path is deeper than the limit of {MaxPathDepth:N0} levels."));

        string path = "/" + string.Join('/', names);
        return ZnodePath.Violation(path) is { } reason
            ? throw CliException.Usage($"'{path}' is not a valid znode path: {reason}.")
            : new(path);
    }

    /// <summary>Returns the absolute path of a file that the user named.</summary>
    public string ResolveFile(string file) => terminal.ResolveFile(file);

    /// <summary>Reads a file, and refuses more than <paramref name="limit"/> bytes. <c>-</c> is standard input.</summary>
    public async Task<byte[]> ReadFileAsync(string file, int limit, CancellationToken cancellationToken) =>
        file == "-" && InShell
            ? throw CliException.Usage("The shell reads its commands from standard input. Name a file instead of '-'.")
            : await InputFile.ReadAsync(terminal, file, limit, cancellationToken);

    /// <summary>Returns if the user agrees or passed <c>--yes</c>, and throws with <see cref="ExitCodes.Declined"/> otherwise.</summary>
    /// <param name="question">What will happen, as a question: <c>Delete 12 znodes under /app?</c></param>
    /// <param name="cancellationToken">A token that cancels the wait.</param>
    public async Task ConfirmAsync(string question, CancellationToken cancellationToken)
    {
        if (HasYes)
            return;
        if (!terminal.IsInputTerminal)
            throw new CliException(
                ExitCodes.Declined, $"{question} Standard input is not a terminal, so pass --yes to confirm. Nothing was changed.");

        if (!await OfferAsync(question, cancellationToken))
            throw new CliException(ExitCodes.Declined, "Declined. Nothing was changed.");
    }

    /// <summary>Prints the consequences, even with <c>--yes</c>, and asks for confirmation if there are any.</summary>
    public async Task ConfirmConsequencesAsync(IReadOnlyList<string> consequences, string question, CancellationToken cancellationToken)
    {
        foreach (string consequence in consequences)
            output.Warning(consequence);
        if (consequences.Count > 0)
            await ConfirmAsync(question, cancellationToken);
    }

    /// <summary>Asks whether to take an optional step. Without a terminal, or with <c>--yes</c>, it does not ask and returns false.</summary>
    public async Task<bool> OfferAsync(string question, CancellationToken cancellationToken)
    {
        if (HasYes || !terminal.IsInputTerminal)
            return false;

        output.Prompt($"{question} [y/N] ");
        string? answer = await terminal.ReadLineAsync(hidden: false, cancellationToken);
        return answer?.Trim().ToUpperInvariant() is "Y" or "YES";
    }
}
