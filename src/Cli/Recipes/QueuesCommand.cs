using System.CommandLine;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Doctor;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Recipes;

internal sealed class QueuesCommand : ScanCommand
{
    private const int MaxShown = 10;

    private readonly Option<string?> _lockPath = new("--lock-path")
    {
        Description = "The queue's lock path, if Curator's consumers use another one than QUEUE-locks.",
        Recursive = true,
    };

    public QueuesCommand()
        : base("queues", "Show queues, and read, retry or delete an item.", "coordination queues", "coordination queues /queues/mails")
    {
        Add(_lockPath);
        Add(new QueueGetCommand(this));
        Add(new QueueRetryCommand(this));
        Add(new QueueDeleteCommand(this));
    }

    public override string Remarks => "The command names the failing items. To list the names of all items, run 'coordination ls QUEUE'.";

    protected override string Subject => "queues";

    public static object Json(QueueItemStatus item) => new
    {
        item.Path,
        Created = Time(item.Created),
        item.Consumer,
        item.Attempts,
        Parked = item.IsParked,
        Crashes = item.Record?.Crashes ?? 0,
        ExceptionType = item.Record?.Exception,
        FirstAttempt = Time(item.FirstAttempt),
        DelayedUntil = Time(item.DelayedUntil),
    };

    public static string Describe(QueueItemStatus item) => $"{item.Path}: "
        + (item.Consumer is { } consumer ? $"in work on {consumer}"
            : item.IsParked ? "parked" : item.DelayedUntil > DateTimeOffset.UtcNow ? $"delayed until {Time(item.DelayedUntil)}" : "waiting")
        + (item.Attempts > 0 ? $", {QueueFindings.Attempts(item)}" : "");

    public override QueueSurvey QueuesFor(Invocation call, ICoordinationClient client) =>
        new(client) { LockPath = call.Get(_lockPath) is { } path ? call.ResolvePath(path) : default(ZnodePath?) };

    protected override Listing List(Invocation call, RecipeReport report)
    {
        // Queues number their items alike, so the locks of one queue would match the items of another.
        if (call.Get(_lockPath) is not null && report.Queues.Count > 1)
            throw CliException.Usage("--lock-path belongs to one queue. Pass the path of that queue too.");

        foreach (string gap in report.Queues.Select(QueueFindings.Gap).OfType<string>())
            call.Output.Warning(gap);
        QueueStatus[] queues = [.. report.Queues.Where(static queue => queue.Problem is null)];
        return new(queues.Select(Json), ["Queue", "Depth", "Oldest", "In work", "Failing"], [.. queues.Select(Row)])
        {
            Text =
            [
                .. queues.Where(static queue => queue.Handlers.Count > 0).Select(static queue => $"{queue.Path} is in work by {string.Join(", ", queue.Handlers)}."),
                .. queues.Where(static queue => queue.Failing.Count > 0).SelectMany(FailingLines),
            ],
            NotListed = QueueSearch.NotListed,
        };
    }

    private static string? Time(DateTimeOffset? time) => time is { } known ? Formats.Time(known) : null;

    private static string?[] Row(QueueStatus queue) =>
    [
        queue.Path.Value, Invariant($"{queue.Names.Count:N0}"), queue.Oldest is { } oldest ? Formats.Duration(DateTimeOffset.UtcNow - oldest) : "-",
        Invariant($"{queue.InWork.Count:N0}"), Invariant($"{queue.Failing.Count:N0}{(queue.Unchecked > 0 ? "+" : "")}"),
    ];

    private static IEnumerable<string> FailingLines(QueueStatus queue) =>
    [
        "", .. queue.Failing.Take(MaxShown).Select(Describe),
        .. queue.Failing.Count > MaxShown ? [Invariant($"And {queue.Failing.Count - MaxShown:N0} more, which --json lists.")] : Array.Empty<string>(),
    ];

    private static object Json(QueueStatus queue) => new
    {
        queue.Path,
        Depth = queue.Names.Count,
        Oldest = Time(queue.Oldest),
        InWork = queue.InWork.Select(name => queue.Path / name),
        queue.Handlers,
        Failing = queue.Failing.Select(Json),
        queue.Unchecked,
    };
}
