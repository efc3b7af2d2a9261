using System.CommandLine;
using System.CommandLine.Help;
using Coordination.Cli.Applications;
using Coordination.Cli.Ensembles;
using Coordination.Client;

namespace Coordination.Cli.Shell;

/// <summary>Parses a command line, runs its command, and turns a failure into a message and an exit code.</summary>
internal static class Tool
{
    public static Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal, CancellationToken cancellationToken) =>
        RunAsync(new(), arguments, terminal, shell: null, cancellationToken);

    /// <summary>Runs one command line. In a shell, the command uses the shell's connection and current path.</summary>
    public static async Task<int> RunAsync(
        CommandTree tree, IReadOnlyList<string> arguments, Terminal terminal, Invocation? shell, CancellationToken cancellationToken)
    {
        (ParseResult parsed, string[] definitions) = tree.Parse(arguments);
        var output = new Output(terminal, tree.AsksForJson(parsed) || shell is { Json: true });
        using var interrupted = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        try
        {
            if (parsed.Action is HelpAction || arguments.Count == 0)
                return Help.Show(tree, parsed, output);
            if (tree.AsksForVersion(parsed))
                return Help.ShowVersion(output);

            CliCommand command = tree.Validate(parsed, inShell: shell is not null);
            using IDisposable? signals = command.HandlesSignals ? null : terminal.OnInterrupt(interrupted);
            await using Connection? own = shell is null ? new(tree.Connection.Read(parsed, terminal), terminal, output) : null;
            var call = new Invocation(parsed, terminal, output, own ?? shell!.Connection)
            {
                Definitions = definitions,
                CurrentPath = shell?.CurrentPath ?? "/",
                InShell = shell is not null,
            };
            IgnoredOptions.Check(call);
            return await RunCommandAsync(command, call, interrupted.Token);
        }
        catch (OperationCanceledException) when (interrupted.IsCancellationRequested)
        {
            return ExitCodes.Interrupted;
        }
        catch (Exception e)
        {
            return Report(e, output);
        }
    }

    /// <summary>Writes an exception's message to standard error and returns its exit code.</summary>
    public static int Report(Exception exception, Output output)
    {
        int code = CliException.CodeOf(exception);
        if (code != ExitCodes.OutputClosed)
            output.Error(
                code, code == ExitCodes.Unexpected && exception is not CliException ? exception.ToString() : InToolTerms(exception.Message));
        return code;
    }

    private static async Task<int> RunCommandAsync(CliCommand command, Invocation call, CancellationToken cancellationToken)
    {
        int code;
        try
        {
            code = await command.RunAsync(call, cancellationToken);
        }
        catch (CliException e) when (e.Code == ExitCodes.CannotConnect)
        {
            code = Report(e, call.Output);
        }
        catch (ZnodeNotFoundException e) when (e.Path is { } path)
        {
            throw new CliException(ExitCodes.NotFound, await MissingPath.AddOwnersAsync(call, e.Message, path, cancellationToken), e);
        }
        finally
        {
            FirstStart.Confirm(call);
        }

        if (code == ExitCodes.CannotConnect && await call.Connection.FindTlsMistakeAsync(cancellationToken) is { } mistake)
            call.Output.Note(mistake);
        return code;
    }

    // Replaces the SDK's option name in a message with the tool's.
    private static string InToolTerms(string message) => message.Replace("MaxRequestSize", "--max-request-size", StringComparison.Ordinal);
}
