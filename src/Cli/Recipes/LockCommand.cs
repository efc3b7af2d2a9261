using System.CommandLine;
using System.CommandLine.Parsing;
using System.Diagnostics;
using Coordination.Cli.Applications;
using Coordination.Client;
using Coordination.Recipes;

namespace Coordination.Cli.Recipes;

internal sealed class LockCommand : CliCommand
{
    public const string TokenVariable = "COORDINATION_FENCING_TOKEN";

    /// <summary>
    /// The session timeout divided by this number is how long the command may take to stop after the lock is lost. The client reports the
    /// loss at least a quarter of the timeout before the session can expire, so an eighth leaves a safety margin.
    /// </summary>
    private const int GraceDivisor = 8;

    /// <summary>The longest finite timeout. .NET timers do not accept much longer ones.</summary>
    private static readonly TimeSpan LongestTimeout = TimeSpan.FromDays(24);

    private readonly Argument<string> _name = new("name") { Description = "The lock, as applications pass it to CreateLock." };
    private readonly Argument<string[]> _command = new("command") { Description = "The program and its arguments, after --." };
    private readonly Option<TimeSpan?> _timeout =
        Formats.DurationOption("--timeout", "How long to wait for the lock. 0 does not wait. The default is no limit.");

    private readonly Option<TimeSpan?> _sessionTimeout =
        Formats.DurationOption("--session-timeout", "How long the lock survives without contact with this process. The default is 20s.");

    private readonly Option<bool> _isPath = new("--path") { Description = "The name is the lock's znode path.", Arity = ArgumentArity.Zero };
    private readonly Option<ContenderNaming> _naming = new("--naming") { Description = "The znode naming that the lock's other users have." };
    private readonly Option<string> _identity = new("--identity")
    {
        Description = "The owner that 'coordination locks' shows. The default is the host name and process ID.",
        HelpName = "text",
    };

    public LockCommand()
        : base(
            "lock",
            "Run a command while holding a lock.",
            "coordination lock migrations -- dotnet ef database update",
            "coordination lock nightly-report --timeout 0 -- ./report.sh --full")
    {
        Add(_name);
        Add(_command);
        foreach (Option option in new Option[] { _timeout, _sessionTimeout, _isPath, _naming, _identity })
            Add(option);
    }

    public override string Remarks => $"""
        The command gets the fencing token in {TokenVariable}. The tool exits with the command's exit code, with {ExitCodes.Timeout} if
        the wait timed out, or with {ExitCodes.LockLost} if the lock was lost. In that case it first stops the command and its child processes.
        To share an application's lock, pass --app or its chroot. Where applications are registered, a lock outside them needs --path.
        """;

    public override bool HandlesSignals => true;

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        (string name, string[] command) = ReadArguments(call);
        ProcessStartInfo program = ProgramArguments.ToStartInfo(ProgramSearch.Find(command[0], call.Terminal), command[1..]);
        LockTarget target = await LockTarget.ResolveAsync(call, name, call.Get(_isPath), cancellationToken);

        using var signals = new SignalRelay(call.Terminal.IsProcess, cancellationToken);
        try
        {
            CoordinationClient client = await call.Connection.ConnectAsync(
                options => options.SessionTimeout = call.Get(_sessionTimeout) ?? options.SessionTimeout, signals.Interrupted);
            await target.CheckScopeAsync(call, client, signals.Interrupted);
            IDistributedLock mutex = client.CreateLock(target.Path, new() { Identity = call.Get(_identity), Naming = call.Get(_naming) });
            await using IDistributedLockHandle handle = await AcquireAsync(call, mutex, target, signals.Interrupted);

            // Print these only to a terminal, because schedulers such as cron send a report whenever a job writes any output.
            if (call.Terminal.IsErrorTerminal)
            {
                call.Output.Note($"Acquired the lock {target}.");
                await OpenZnodeWarning.WarnAsync(call, [target.Path], signals.Interrupted);
            }

            // Starting a process blocks, so leave the client's I/O thread, on which the acquisition may have completed.
            await Task.Yield();
            TimeSpan grace = client.Session.Timeout / GraceDivisor;
            if (handle.HandleLostToken.IsCancellationRequested)
                throw new CliException(ExitCodes.LockLost, $"Lost the lock {target} before the command started.");
            ChildProcess child = signals.Start(
                () => ChildProcess.Start(program, (TokenVariable, ContenderFormat.Token(handle.FencingToken)), call.Terminal));
            int exitCode = await SuperviseAsync(call, target, child, handle, signals, grace);
            await handle.DisposeAsync();
            return exitCode;
        }
        catch (OperationCanceledException) when (signals.Interrupted.IsCancellationRequested)
        {
            return signals.ExitCode;
        }
    }

    /// <summary>
    /// Waits for the command to exit, and stops it if the lock is lost. After a signal, also stops any processes that the command left
    /// running. The caller must not release the lock until this method returns.
    /// </summary>
    private static async Task<int> SuperviseAsync(
        Invocation call, LockTarget target, ChildProcess child, IDistributedLockHandle handle, SignalRelay signals, TimeSpan grace)
    {
        await ((Task)child.WaitAsync(handle.HandleLostToken)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // Stop the descendants too: a shell that is killed by a signal leaves its children running, still doing the protected work.
        bool isLost = handle.HandleLostToken.IsCancellationRequested;
        if (!isLost && !signals.Interrupted.IsCancellationRequested)
            child.Detach();
        else if (await child.StopAsync(grace) is [_, ..] survivors)
            call.Output.Warning($"Cannot stop these processes, which keep running without the lock: {string.Join(", ", survivors)}.");
        return isLost
            ? throw new CliException(
                ExitCodes.LockLost,
                $"Lost the lock {target} because the session ended or its znode was deleted. The command was stopped, "
                + "so its work may be incomplete.")
            : await child.WaitAsync(CancellationToken.None);
    }

    private (string Name, string[] Command) ReadArguments(Invocation call)
    {
        (string name, string[] command) = (call.Get(_name), call.Get(_command));

        // Require the -- separator. Without it, the tool would parse the external command's options as its own.
        int afterSeparator = call.Parsed.Tokens.SkipWhile(static token => token.Type != TokenType.DoubleDash).Count() - 1;
        if (name.Length == 0 || command is [] or ["", ..] || afterSeparator != command.Length)
            throw CliException.Usage("Give one lock name, then '--' and the command, as in 'coordination lock deploy -- ./deploy.sh'.");
        if (call.Get(_sessionTimeout) is { } timeout && (call.InShell || timeout < TimeSpan.FromSeconds(1) || timeout > LongestTimeout))
            throw CliException.Usage("--session-timeout must be between 1s and 24d, and cannot be used in the shell.");
        InputFile.RequireReadableArgument(name, "use another lock name");
        InputFile.RequireReadableArgument(string.Concat(command), "put the command into a script and run that");
        return (name, command);
    }

    private async Task<IDistributedLockHandle> AcquireAsync(
        Invocation call, IDistributedLock mutex, LockTarget target, CancellationToken cancellationToken)
    {
        TimeSpan timeout = call.Get(_timeout) is { } given && given <= LongestTimeout ? given : Timeout.InfiniteTimeSpan;
        using ProgressLine progress = call.Output.Progress($"Waiting for the lock {target}");
        if (await mutex.TryAcquireAsync(timeout, cancellationToken) is { } handle)
            return handle;

        string holder;
        try
        {
            holder = (await mutex.InspectAsync(cancellationToken)).Holder is { } found ? $" It is held by '{found.Identity}'." : "";
        }
        catch (CoordinationException)
        {
            // Report the timeout even if the holder cannot be identified.
            holder = "";
        }

        throw new CliException(
            ExitCodes.Timeout, $"The lock {target} was not free within {Formats.Duration(timeout)}, so the command did not run.{holder}");
    }
}
