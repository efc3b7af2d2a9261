using System.CommandLine;
using Coordination.Cli.Applications;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Recipes;

/// <summary>The base class of the commands for one queue item.</summary>
internal abstract class QueueItemCommand : CliCommand
{
    private readonly Argument<string> _item = new("item") { Description = "The item's path, as 'coordination queues' shows it." };
    private readonly QueuesCommand _group;

    protected QueueItemCommand(QueuesCommand group, string name, string description)
        : base(name, description, $"coordination queues {name} /queues/mails/queue-0000000042")
    {
        _group = group;
        Add(_item);
    }

    public sealed override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        ZnodePath path = call.ResolvePath(call.Get(_item));
        if (Violation(call, path) is { } violation)
            throw CliException.Usage(violation);

        var actions = new QueueActions(_group.QueuesFor(call, await call.ConnectAsync(cancellationToken)));
        try
        {
            await RunAsync(call, actions, path, cancellationToken);
            return ExitCodes.Success;
        }
        catch (CoordinationException e) when (e.Code == ErrorCode.NoNode)
        {
            throw new CliException(ExitCodes.NotFound, await MissingPath.AddOwnersAsync(call, e.Message, path, cancellationToken), e);
        }
    }

    protected virtual string? Violation(Invocation call, ZnodePath path) =>
        QueueSearch.IsItem(path.Name) ? null : $"{path} is not the path of a queue item. To list the items of a queue, run 'coordination ls QUEUE'.";

    protected virtual async Task RunAsync(Invocation call, QueueActions actions, ZnodePath path, CancellationToken cancellationToken) =>
        await RunAsync(call, actions, await actions.FindAsync(path, czxid: null, cancellationToken), cancellationToken);

    protected abstract Task RunAsync(Invocation call, QueueActions actions, QueueItemStatus item, CancellationToken cancellationToken);
}

internal sealed class QueueGetCommand(QueuesCommand group) : QueueItemCommand(group, "get", "Print the content of an item.")
{
    public override string Remarks => "A pipe or file receives the exact bytes that the producer put. The item's state goes to standard error.";

    protected override async Task RunAsync(Invocation call, QueueActions actions, QueueItemStatus item, CancellationToken cancellationToken)
    {
        CoordinationClient client = await call.ConnectAsync(cancellationToken);
        Znode znode = await client.TryGetAsync(item.Path, cancellationToken) ?? throw new ZnodeNotFoundException(item.Path);
        IReadOnlyList<ReadOnlyMemory<byte>> elements = QueueSurvey.Unwrap(znode) ?? [znode.Data];
        if (call.Json)
        {
            call.Output.Json(new { Item = QueuesCommand.Json(item), Elements = elements.Select(new ZnodeJson(item.Path.Value).WithValue) });
            return;
        }

        call.Output.Note(QueuesCommand.Describe(item));
        if (elements.Count > 1)
            call.Output.Note($"The item has {Formats.Count(elements.Count, "element")}. To get them separately, pass --json.");
        foreach (ReadOnlyMemory<byte> element in elements)
            call.Output.Value(element.Span);
    }
}

internal sealed class QueueRetryCommand : QueueItemCommand
{
    private readonly Option<bool> _parked = ZnodeOptions.Flag("--parked", "Retry all parked items. Pass the queue's path in place of an item's.");

    public QueueRetryCommand(QueuesCommand group)
        : base(group, "retry", "End the delay of a failing item, or give a parked one fresh attempts.") => Add(_parked);

    protected override string? Violation(Invocation call, ZnodePath path) => !call.Get(_parked) ? base.Violation(call, path)
        : QueueSearch.IsItem(path.Name) ? $"--parked needs the path of a queue, such as {path.Parent}." : null;

    protected override async Task RunAsync(Invocation call, QueueActions actions, ZnodePath path, CancellationToken cancellationToken)
    {
        if (!call.Get(_parked))
        {
            await base.RunAsync(call, actions, path, cancellationToken);
            return;
        }

        int count = await actions.RetryParkedAsync(path, cancellationToken);
        call.Output.Result(new { Path = path, Retried = count }, $"Requested a retry of {Formats.Count(count, "parked item")} of {path}.");
    }

    protected override async Task RunAsync(Invocation call, QueueActions actions, QueueItemStatus item, CancellationToken cancellationToken) =>
        call.Output.Result(new { item.Path, item.Consumer }, await actions.RetryAsync(item, cancellationToken));
}

internal sealed class QueueDeleteCommand : QueueItemCommand
{
    private readonly Option<bool> _force = ZnodeOptions.Flag("--force", "With --yes, delete the item even if a consumer is working on it.");

    public QueueDeleteCommand(QueuesCommand group)
        : base(group, "delete", "Delete an item.")
    {
        Add(_force);
        AddYesOption();
    }

    protected override async Task RunAsync(Invocation call, QueueActions actions, QueueItemStatus item, CancellationToken cancellationToken)
    {
        string warning = SafeText.Line(QueueActions.DeleteWarning(item));
        if (item.Consumer is not null && call.Get(Yes!) && !call.Get(_force))
            throw new CliException(ExitCodes.Conflict, $"{warning} Nothing was changed. To delete it anyway, add --force.");

        await call.ConfirmConsequencesAsync([warning], $"Delete {item.Path}?", cancellationToken);
        string message = await actions.DeleteAsync(item, force: item.Consumer is not null || call.Get(_force), cancellationToken);
        call.Output.Result(new { item.Path, Message = message }, message);
    }
}
