using System.CommandLine;
using Coordination.Client;

namespace Coordination.Cli.Shell;

/// <summary>Runs commands in one session, from a prompt, a pipe or a file.</summary>
internal sealed class ShellCommand : CliCommand
{
    private readonly Option<string> _file = new("--file", "-f") { Description = "Run the commands in this file.", HelpName = "file" };
    private readonly Option<bool> _keepGoing = new("--keep-going")
    {
        Description = "In a file or pipe, continue after a command fails.",
        Arity = ArgumentArity.Zero,
    };

    public ShellCommand()
        : base("shell", "Open a shell with history and path completion.", "coordination shell", "coordination shell --file setup.txt") =>
        AddAll(_file, _keepGoing);

    public override string Remarks => ShellSession.Guide;

    // Ctrl+C stops the running command, not the shell.
    public override bool HandlesSignals => true;

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        string? file = call.Get(_file);
        byte[]? script = file is null ? null : await call.ReadFileAsync(file, InputFile.DefaultLimit, cancellationToken);
        string name = InputFile.NameOf(file ?? "-");
        if (script is not null)
            ScriptReader.Check(script, name);

        CoordinationClient client = await call.ConnectAsync(cancellationToken);
        var session = new ShellSession(call, client);
        if (script is null && call.Terminal.IsInputTerminal)
            return await RunPromptAsync(call, client, session, cancellationToken);

        using StreamReader reader = InputFile.OpenText(script is null ? call.Terminal.Input : new MemoryStream(script));
        return await RunScriptAsync(call, session, new(reader, name), cancellationToken);
    }

    private static async Task<int> RunPromptAsync(
        Invocation call, CoordinationClient client, ShellSession session, CancellationToken cancellationToken)
    {
        var history = new ShellHistory(new ContextStore(call.Terminal).Home, call.Output);
        var editor = new LineEditor(call.Terminal, history.Lines, new Completer(call, client, session.Tree).CompleteAsync);
        string server = (await call.Connection.GetSettingsAsync(cancellationToken)).Server ?? Connection.DefaultServer;
        call.Output.Note($"Connected to {server}. Type 'help' for the commands, and 'exit' to leave.");
        while (!session.HasEnded && await editor.ReadAsync($"{call.CurrentPath}> ", cancellationToken) is { } line)
        {
            history.Add(line);
            if (await session.RunAsync(line, cancellationToken) == ExitCodes.Interrupted)
                call.Output.Prompt("\n");
        }

        return call.Terminal.IsTerminating ? ExitCodes.Interrupted : ExitCodes.Success;
    }

    private async Task<int> RunScriptAsync(Invocation call, ShellSession session, ScriptReader reader, CancellationToken cancellationToken)
    {
        int result = ExitCodes.Success;
        while (!session.HasEnded && await ReadLineAsync(call, reader, cancellationToken) is { } line)
        {
            int code = await session.RunAsync(line, cancellationToken);
            if (code is ExitCodes.Interrupted or ExitCodes.OutputClosed)
                return code;

            // Stop at the first error by default. After a failed cd, for example, later lines would act on the wrong znodes.
            if (code != ExitCodes.Success && !call.Get(_keepGoing))
            {
                call.Output.Note(Invariant($"Stopped at line {reader.LineNumber}. To continue after errors, pass --keep-going."));
                return code;
            }

            result = result == ExitCodes.Success ? code : result;
        }

        return result;
    }

    // Reads the next line, and turns a signal during the wait into an exception. The tool then closes its session before it exits, so the
    // session's ephemeral znodes are deleted at once.
    private static async Task<string?> ReadLineAsync(Invocation call, ScriptReader reader, CancellationToken cancellationToken)
    {
        using var interrupted = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        using IDisposable? signals = call.Terminal.OnInterrupt(interrupted);
        try
        {
            return await Task.Run(reader.ReadLine, interrupted.Token).WaitAsync(interrupted.Token);
        }
        catch (OperationCanceledException e)
        {
            throw new CliException(ExitCodes.Interrupted, "The shell was interrupted.", e);
        }
    }
}
