using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli.Shell;

/// <summary>Runs the lines of the interactive shell: its built-in commands, and the tool's commands on one shared connection.</summary>
internal sealed class ShellSession(Invocation call, CoordinationClient client)
{
    public const string Guide = """
        The shell runs the tool's commands in one session, and adds cd, pwd and exit. Paths can be relative.
        Quote a word that contains spaces. Tab completes commands, options and paths. Up and Down recall earlier lines.
        Ctrl+C stops a command, and Ctrl+D exits. A line that starts with a space is not saved in the history.
        """;

    private const int MaxWords = 10_000;

    public static readonly string[] BuiltInCommands = ["cd", "pwd", "help", "exit", "quit"];

    private ZnodePath _previous;

    public CommandTree Tree { get; } = new();

    public bool HasEnded { get => field || call.Terminal.IsTerminating; private set; }

    public static bool IsComment(string line) => line.TrimStart().StartsWith('#');

    /// <summary>Runs a line and returns its exit code. Errors are reported, not thrown.</summary>
    public async Task<int> RunAsync(string line, CancellationToken cancellationToken)
    {
        try
        {
            if (IsComment(line))
                return ExitCodes.Success;

            List<ShellWord> split = ShellWords.Split(line);
            if (split.Count > MaxWords)
                throw CliException.Usage(Invariant($"The line has more words than the limit of {MaxWords:N0}."));
            if (split is [.., { IsOpen: true }])
                throw CliException.Usage("A quote is not closed. To use a quote as a character, put a backslash before it.");

            // Skip a leading "coordination", so that examples can be pasted from the help.
            string[] words = [.. split.Select(static word => word.Text).Skip(split is [{ Text: "coordination" }, ..] ? 1 : 0)];
            return await RunAsync(words, cancellationToken);
        }
        catch (Exception e) when (e is CliException or CoordinationException)
        {
            return Tool.Report(e, call.Output);
        }
    }

    private async Task<int> RunAsync(string[] words, CancellationToken cancellationToken)
    {
        switch (words)
        {
            case []:
                break;
            case ["exit" or "quit"]:
                HasEnded = true;
                break;
            case ["pwd"]:
                call.Output.Result(new { Path = call.CurrentPath }, call.CurrentPath.Value);
                break;
            case ["cd"] or ["cd", not ("--help" or "-h")]:
                ZnodePath target = words is [_, "-"] ? _previous : call.ResolvePath(words is [_, var path] ? path : "/");
                _ = await client.ExistsAsync(target, cancellationToken) ?? throw new ZnodeNotFoundException(target);
                (_previous, call.CurrentPath) = (call.CurrentPath, target);
                break;
            case ["help" or "?"] or ["help", "cd" or "pwd" or "exit"] or ["cd" or "pwd" or "exit", "--help" or "-h"]:
                call.Output.Lines(Help.ListCommands(Tree, IsAvailable));
                call.Output.Lines([.. Guide.ReplaceLineEndings("\n").Split('\n'), "Type 'help COMMAND' for a command's options and examples."]);
                break;
            case ["cd" or "pwd" or "exit" or "quit", ..]:
                throw CliException.Usage($"Too many arguments for {words[0]}. Quote a path that contains spaces.");
            case [var name, ..] when !IsAvailable(name):
                throw CliException.Usage($"'{name}' cannot run inside the shell.");
            default:
                return await Tool.RunAsync(Tree, words, call.Terminal, call, cancellationToken);
        }

        return ExitCodes.Success;
    }

    public static bool IsAvailable(string command) => command is not ("shell" or "serve" or "completion");
}
