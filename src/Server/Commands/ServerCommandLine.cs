using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;
using System.CommandLine.Parsing;
using Coordination.Server.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Commands;

/// <summary>The command line: <c>[serve] [zoo.cfg] [-Dname=value ...]</c>, or an offline command.</summary>
internal static class ServerCommandLine
{
    private const string ServeName = "serve";

    private const string Summary = """
        A coordination server that is compatible with Apache ZooKeeper's protocol and data files.

        Without a configuration file, the server listens on 127.0.0.1:2181 and stores its data in ./data. Use -Dname=value to override
        a setting; docs/reference/configuration.md lists the names. SIGTERM and SIGINT stop the server gracefully.

        Exit codes: 0 stopped gracefully, 1 unexpected error, 2 invalid configuration or command line, 3 data directory in use,
        4 damaged or missing data, 5 cannot listen on an address, 10 disk failure.
        """;

    public static Task<int> RunAsync(string[] arguments)
    {
        // Keep -Dname=value arguments from the parser, which would treat each as an option named -Dname.
        string[] definitions = Array.FindAll(arguments, IsDefinition);
        string[] others = Array.FindAll(arguments, static argument => !IsDefinition(argument));
        return IsPlain(others) ? StandaloneProgram.RunAsync(others is [var file] ? file : null, definitions) : ParseAsync(others, definitions);
    }

    /// <summary>Whether the arguments are empty or just a file name. If so, the parser is skipped, saving 10% of startup time.</summary>
    public static bool IsPlain(string[] arguments) => arguments switch
    {
        [] => true,
        [var file] => file.Length > 0 && (char.IsAsciiLetterOrDigit(file[0]) || file[0] is '/' or '.') && !IsCommand(file),
        _ => false,
    };

    private static bool IsCommand(string argument) =>
        argument == ServeName || OfflineCommands.Names.Contains(argument, StringComparer.Ordinal);

    private static async Task<int> ParseAsync(string[] arguments, string[] definitions)
    {
        ParseResult parsed = Build(definitions).Parse(arguments);
        if (parsed.Errors.Count > 0)
        {
            foreach (ParseError error in parsed.Errors)
                await Console.Error.WriteLineAsync(Journal.ForStandardError(LogLevel.Error, error.Message));
            await Console.Error.WriteLineAsync("Run with --help to see the available commands and options.");
            return ExitCode.Configuration;
        }

        // Turn off System.CommandLine's signal and exception handling. The server handles signals and chooses exit codes itself.
        InvocationConfiguration plainly = new() { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = null };
        return await parsed.InvokeAsync(plainly);
    }

    public static RootCommand Build(IReadOnlyList<string> definitions)
    {
        Argument<string?> file = ConfigurationFile();
        Argument<string?> fileToServe = ConfigurationFile();
        Command serve = new(ServeName,
            "Run the server in the foreground until it is stopped. This is the default command.") { fileToServe };
        RootCommand root = new(Summary) { file, serve };
        serve.SetAction((parsed, _) => StandaloneProgram.RunAsync(parsed.GetValue(fileToServe), definitions));
        root.SetAction((parsed, _) => StandaloneProgram.RunAsync(parsed.GetValue(file), definitions));
        foreach (Command offline in OfflineCommands.All())
            root.Add(offline);
        foreach (Command command in root.Subcommands)
            command.Validators.Add(result => RefuseFileBeforeCommand(result, file));
        foreach (VersionOption version in root.Options.OfType<VersionOption>())
            version.Action = new ShowVersion(ServerVersion.Full);
        root.Add(new VersionOption("--runtime-version")
        {
            Description = "Show the version of .NET that the server uses.",
            Action = new ShowVersion(Environment.Version.ToString()),
        });
        foreach (HelpOption help in root.Options.OfType<HelpOption>())
            help.Description = "Show help and usage information.";
        return root;
    }

    private static Argument<string?> ConfigurationFile()
    {
        Argument<string?> file = new("zoo.cfg")
        {
            Description = "The configuration file, in Apache ZooKeeper's zoo.cfg format.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        file.Validators.Add(static result =>
        {
            if (result.Tokens is [{ Value: ['-', ..] name }, ..])
                result.AddError($"Unknown option {name}.");
        });
        return file;
    }

    private static void RefuseFileBeforeCommand(CommandResult command, Argument<string?> file)
    {
        if (command.Parent is CommandResult root && root.GetResult(file) is { Tokens: [{ Value: var name }, ..] })
            command.AddError($"'{name}' is before the command '{command.Command.Name}'. Put arguments after the command.");
    }

    private static bool IsDefinition(string argument) => argument.StartsWith("-D", StringComparison.Ordinal);

    private sealed class ShowVersion(string version) : SynchronousCommandLineAction
    {
        public override int Invoke(ParseResult parseResult)
        {
            parseResult.InvocationConfiguration.Output.WriteLine(version);
            return ExitCode.Stopped;
        }
    }
}
