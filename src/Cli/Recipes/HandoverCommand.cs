using System.CommandLine;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Recipes;

internal sealed class HandoverCommand : CliCommand
{
    private readonly Argument<string> _path = new("path") { Description = "The election's path, as 'coordination leaders' shows it." };
    private readonly Option<TimeSpan?> _timeout = Formats.DurationOption("--timeout", "How long to wait for the new leader. The default is 30s.");
    private readonly Option<bool> _force = new("--force")
    {
        Description = "Accept candidates of other libraries, and a selector outside /leaders.",
        Arity = ArgumentArity.Zero,
    };

    public HandoverCommand()
        : base("handover", "Ask the leader of an election to resign, and wait for the next one.", "coordination handover /leaders/invoices") =>
        AddAll(_path, _timeout, _force);

    public override string Remarks => """
        The leader gets its grace period, and then rejoins at the end of the queue. Leaders from Curator and kazoo ignore the request.
        Never use --force if a candidate is Curator's LeaderLatch, which would not notice its turn.
        To move the leader of the servers, use 'coordination transfer'.
        """;

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        ZnodePath path = call.ResolvePath(call.Get(_path));
        CoordinationClient client = await call.ConnectAsync(cancellationToken);
        bool force = call.Get(_force);
        var handover = new LeaderHandover(client, path, queue => IsElection(queue, force)) { Force = force };
        IReadOnlyList<LockContender> participants = await handover.ReadAsync(cancellationToken);
        if (participants is not [var previous, ..])
        {
            string hint = await ApplicationHint.ForAsync(client, path, cancellationToken);
            throw new CliException(ExitCodes.NotFound, $"No election has a leader at {path}.{hint} 'coordination leaders' lists the elections.");
        }

        try
        {
            (LockContender leader, string? warning) =
                await handover.RunAsync(participants, call.Get(_timeout) ?? LeaderHandover.DefaultTimeout, cancellationToken);
            call.Output.Result(
                new { Path = path, Previous = ContenderFormat.Json(previous), Leader = ContenderFormat.Json(leader) },
                $"{LeaderHandover.NameOf(previous)} resigned.",
                $"The new leader is {LeaderHandover.NameOf(leader)}.");
            if (warning is not null)
                call.Output.Warning(warning);
            return ExitCodes.Success;
        }
        catch (HandoverException e)
        {
            throw new CliException(e.HasMoved ? ExitCodes.CheckFailed : ExitCodes.Conflict, e.Message, e);
        }
        catch (Exception e) when (handover.IsRequested && e is ConnectionUnavailableException or SessionLostException or OperationCanceledException)
        {
            call.Output.Warning("The leader may have received the request. Check 'coordination leaders' before you try again.");
            throw;
        }
    }

    /// <summary>A selector has the znodes of a mutex, so only the path or the holder's application reveals a lock.</summary>
    private static bool IsElection(LockDescription queue, bool force) => queue.Kind == RecipeKind.Election
        || (queue is { Kind: RecipeKind.Mutex, Contenders: [{ Application: null }, ..] } && (force || ElectionRecognition.Default.IsElection(queue)));
}
