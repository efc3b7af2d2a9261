using System.CommandLine;
using System.Diagnostics.CodeAnalysis;
using Coordination.Cli.Applications;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Recipes;

/// <summary>The base class of the commands that search a subtree for recipes.</summary>
internal abstract class ScanCommand : CliCommand
{
    private const int MaxSkippedNames = 3;

    private readonly Argument<string?> _path = new("path")
    {
        Description = "The subtree to search. The default is the whole tree.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    protected ScanCommand(string name, string description, params string[] examples)
        : base(name, description, examples) => Add(_path);

    /// <summary>The words that complete the message for an empty result, "No ... under PATH", such as <c>elections</c>.</summary>
    protected abstract string Subject { get; }

    protected Argument<string?> PathArgument => _path;

    protected virtual bool NeedsServices => false;

    protected virtual bool NeedsWork => false;

    public sealed override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        string? given = call.Get(_path);
        ZnodePath root = call.ResolvePath(given ?? "/");
        RecipeReport report = await ScanAsync(call, root, cancellationToken);
        Listing listing = List(call, report);
        bool isFoundByName = false;
        if (listing is { Rows: [], Text: [] } && MayBeName(given))
        {
            listing = await FindByNameAsync(call, given, cancellationToken) ?? listing;
            isFoundByName = listing is not { Rows: [], Text: [] };
        }

        Print(call, root, report, listing);
        if (IsEmpty(report) && !isFoundByName)
            await MissingPath.ReportAsync(call, root, cancellationToken);
        return ExitCodes.Success;
    }

    /// <summary>Returns the reader of queues, or null if the command does not show them.</summary>
    public virtual QueueSurvey? QueuesFor(Invocation call, ICoordinationClient client) => null;

    protected abstract Listing List(Invocation call, RecipeReport report);

    /// <summary>Lists what has the argument as its name, after it has found nothing as a path. Returns null if the command takes no names.</summary>
    protected virtual Task<Listing?> FindByNameAsync(Invocation call, string name, CancellationToken cancellationToken) => Task.FromResult<Listing?>(null);

    protected async Task<RecipeReport> ScanAsync(Invocation call, ZnodePath root, CancellationToken cancellationToken)
    {
        CoordinationClient client = await call.ConnectAsync(cancellationToken);
        RecipeReport report;
        using (ProgressLine line = call.Output.Progress("Searching"))
        {
            var progress = new Progress<int>(count => line.Done = count);
            var options = new RecipeScanOptions { IncludeServices = NeedsServices, IncludeWork = NeedsWork, Progress = progress, Queues = QueuesFor(call, client) };
            report = await RecipeInspector.ScanAsync(client, root, options, cancellationToken);
        }

        if (report.Skipped.Contains(root) && IsEmpty(report))
            throw new AccessDeniedException(root);
        if (NeedsServices)
            report = await WithSharedServicesAsync(call, root, report, cancellationToken);
        if (report.Skipped.Count > 0)
        {
            call.Output.Warning($"The list may be incomplete. Skipped {Formats.Count(report.Skipped.Count, "znode")} that you may not read: "
                + string.Join(", ", report.Skipped.Take(MaxSkippedNames)) + (report.Skipped.Count > MaxSkippedNames ? ", ..." : ""));
        }

        return report;
    }

    private static bool IsEmpty(RecipeReport report) => report is { Locks: [], Elections: [], Services: [], Queues: [], Work: { Failures: [], Partitioners: [] } };

    private static bool MayBeName([NotNullWhen(true)] string? given) => given is [not ('/' or '.'), ..];

    private void Print(Invocation call, ZnodePath root, RecipeReport report, Listing listing)
    {
        if (call.Json)
            call.Output.Json(listing.Json);
        else if (listing.Rows.Count > 0 && call.Terminal.IsOutputTerminal && listing.ForTerminal is { } lines)
            call.Output.Lines(lines);
        else if (listing.Rows.Count > 0)
            call.Output.Table(listing.Headers, listing.Rows);
        else if (listing is { Text: [], IfEmpty: { } note })
            call.Output.Note(note);
        else if (listing.Text.Count == 0 && report.Skipped.Count > 0)
            call.Output.Note($"No {Subject} in the znodes that you may read under {root}.");
        else if (listing.Text.Count == 0)
            call.Output.Note($"No {Subject} under {root}.{NameHint(call.Get(_path))}");

        if (!call.Json && listing is { Rows: [], Text: [], NotListed: { } caveat })
            call.Output.Note(caveat);
        if (!call.Json)
            call.Output.Lines(listing.Text);
    }

    /// <summary>Adds the shared services that an application finds at the path, although they are stored elsewhere. Lists each instance once.</summary>
    private static async Task<RecipeReport> WithSharedServicesAsync(
        Invocation call, ZnodePath root, RecipeReport report, CancellationToken cancellationToken)
    {
        ConnectionContext settings = await call.Connection.GetSettingsAsync(cancellationToken);
        CoordinationClient outside = await call.Connection.ConnectWithoutChrootAsync(cancellationToken);
        RecipeReport shared = SharedPathOf(root, settings.HasChroot) is { } path
            ? await RecipeInspector.ScanAsync(outside, path, null, cancellationToken)
            : new() { Services = [.. report.Services.Where(static service => service.Path.IsAtOrBelow(ApplicationRegistry.ServicesPath))] };

        // An instance whose shared registration is denied still registers in its chroot, where only its own application finds it.
        bool isSharing = await MissingPath.ExistsAsync(outside, ApplicationRegistry.ServicesPath, cancellationToken) is true;
        IEnumerable<ServiceDescription> own = report.Services.Select(service =>
            service with { IsPrivate = isSharing && !settings.OnServer(service.Path).IsAtOrBelow(ApplicationRegistry.ServicesPath) });
        return report with
        {
            Services = [.. SharedInstances.Merge(shared.Services, own).OrderBy(static service => service.Path)],
            Skipped = [.. report.Skipped, .. shared.Skipped],
        };
    }

    /// <summary>Returns the server path of the shared services that belong to a subtree and are outside it, or null.</summary>
    private static ZnodePath? SharedPathOf(ZnodePath root, bool hasChroot)
    {
        if (root.IsAtOrBelow(ServicePaths.Default))
            return new(ApplicationRegistry.ServicesPath.Value + root.Value[ServicePaths.Default.Length..]);
        return root.IsRoot && hasChroot ? ApplicationRegistry.ServicesPath : default(ZnodePath?);
    }

    /// <summary>
    /// Returns a hint if the argument looks like a name instead of a znode path. Without the hint, a user who passed a lock's name could
    /// conclude from the empty result that the lock is free.
    /// </summary>
    protected virtual string NameHint(string? given) =>
        MayBeName(given) ? $" The argument is a znode path. For a name, try /{Name}/{given}." : "";

    protected sealed record Listing(object Json, string[] Headers, IReadOnlyList<string?[]> Rows)
    {
        /// <summary>The lines to show on a terminal instead of the table, or null.</summary>
        public IEnumerable<string>? ForTerminal { get; init; }

        /// <summary>The lines to show after the table, even if that has no rows.</summary>
        public IReadOnlyList<string> Text { get; init; } = [];

        /// <summary>The message for an empty result, or null for the usual one.</summary>
        public string? IfEmpty { get; init; }

        /// <summary>A second message for an empty result, about what the command cannot see, or null.</summary>
        public string? NotListed { get; init; }
    }
}
