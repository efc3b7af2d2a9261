using System.CommandLine;

namespace Coordination.Cli;

/// <summary>
/// The base class of every command. Keep options and arguments in fields, add them in the constructor, and read them with
/// <see cref="Invocation.Get{T}(Option{T})"/>. The root command supplies <c>--json</c> and the connection options.
/// </summary>
internal abstract class CliCommand : Command
{
    /// <summary>Initializes the command.</summary>
    /// <param name="name">The name on the command line.</param>
    /// <param name="description">One sentence for the list of commands.</param>
    /// <param name="examples">At least one complete command line, such as <c>coordination get /app</c>. A test parses each.</param>
    protected CliCommand(string name, string description, params string[] examples)
        : base(name, description)
    {
        Examples = examples;

        // The Tool class calls RunAsync directly. This dummy action only keeps the parser from requiring a subcommand.
        SetAction(static _ => ExitCodes.Success);
    }

    /// <summary>The command lines that the help shows.</summary>
    public IReadOnlyList<string> Examples { get; }

    /// <summary>Extra text that the command's help shows before the examples.</summary>
    public virtual string? Remarks => null;

    /// <summary>Whether the command uses a connection. If not, the connection options are hidden and refused.</summary>
    public virtual bool UsesConnection => true;

    /// <summary>Whether the command handles SIGINT and SIGTERM itself. Otherwise they cancel its token.</summary>
    public virtual bool HandlesSignals => false;

    /// <summary>Whether <c>-Dname=value</c> arguments bypass the parser and arrive in <see cref="Invocation.Definitions"/>.</summary>
    public virtual bool AcceptsDefinitions => false;

    /// <summary>The <c>--yes</c> option, if the command called <see cref="AddYesOption"/>.</summary>
    public Option<bool>? Yes { get; private set; }

    /// <summary>Returns the words that start the command, such as <c>coordination config get</c>.</summary>
    public static string FullName(Command command) =>
        command.Parents.OfType<Command>().FirstOrDefault() is { } parent ? $"{FullName(parent)} {command.Name}" : command.Name;

    /// <summary>Runs the command and returns one of <see cref="ExitCodes"/>. To fail with a message, throw <see cref="CliException"/>.</summary>
    public abstract Task<int> RunAsync(Invocation call, CancellationToken cancellationToken);

    /// <summary>Adds arguments and options, in the order in which the help lists them.</summary>
    protected void AddAll(params Symbol[] symbols)
    {
        foreach (Argument argument in symbols.OfType<Argument>())
            Add(argument);
        foreach (Option option in symbols.OfType<Option>())
            Add(option);
    }

    /// <summary>Adds the <c>--yes</c> option, which skips the prompt in <see cref="Invocation.ConfirmAsync"/>.</summary>
    protected void AddYesOption() =>
        Add(Yes = new("--yes", "-y") { Description = "Do not ask for confirmation.", Arity = ArgumentArity.Zero });
}

/// <summary>A command that only groups subcommands, such as <c>config</c>. Its help shows each subcommand's first example.</summary>
internal sealed class CommandGroup : Command
{
    public CommandGroup(string name, string description, params Command[] subcommands)
        : base(name, description)
    {
        foreach (Command subcommand in subcommands)
            Add(subcommand);
    }
}
