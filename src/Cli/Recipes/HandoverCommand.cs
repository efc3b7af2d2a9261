using System.CommandLine;
using Coordination.Client;
using Coordination.Dashboard;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Recipes;

internal sealed class HandoverCommand : CliCommand
{
    private readonly Argument<string> _path = new("path") { Description = "The election's path, as 'coordination leaders' shows it." };
    private readonly Option<TimeSpan?> _timeout = Formats.DurationOption("--timeout", "How long to wait for the new leader. The default is 30s.");

    public HandoverCommand()
        : base("handover", "Ask the leader of an election to resign, and wait for the next one.", "coordination handover /leaders/invoices") =>
        AddAll(_path, _timeout);

    public override string Remarks => """
        The leader gets its grace period, and then rejoins at the end of the queue. Leaders from Curator and kazoo ignore the request.
        To move the leader of the servers, use 'coordination transfer'.
        """;

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        ZnodePath path = call.ResolvePath(call.Get(_path));
        CoordinationClient client = await call.ConnectAsync(cancellationToken);
        var handover = new LeaderHandover(client, path, MayBeElection);
        IReadOnlyList<LockContender> participants = await handover.ReadAsync(cancellationToken);
        if (participants is not [var previous, ..])
        {
            string hint = await ApplicationHint.ForAsync(client, path, cancellationToken);
            throw new CliException(ExitCodes.NotFound, $"No election has a leader at {path}.{hint} 'coordination leaders' lists the elections.");
        }

        try
        {
            LockContender leader = await handover.RunAsync(participants, call.Get(_timeout) ?? LeaderHandover.DefaultTimeout, cancellationToken);
            call.Output.Result(
                new { Path = path, Previous = ContenderFormat.Json(previous), Leader = ContenderFormat.Json(leader) },
                $"{LeaderHandover.NameOf(previous)} resigned.",
                $"The new leader is {LeaderHandover.NameOf(leader)}.");
            if (handover.WarningAbout(leader) is { } warning)
                call.Output.Warning(warning);
            return ExitCodes.Success;
        }
        catch (RequestRejectedException e)
        {
            throw new CliException(ExitCodes.Conflict, e.Message, e);
        }
    }

    /// <summary>A selector has the znodes of a mutex, so only the path or the holder's application reveals a lock.</summary>
    private static bool MayBeElection(LockDescription queue) => queue.Kind == RecipeKind.Election
        || (queue is { Kind: RecipeKind.Mutex, Contenders: [{ Application: null }, ..] }
            && !queue.Path.Value.Contains("/locks/", StringComparison.Ordinal));
}
