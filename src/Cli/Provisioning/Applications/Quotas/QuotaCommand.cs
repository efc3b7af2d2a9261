using System.CommandLine;
using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli.Applications;

/// <summary>The base of the <c>quota</c> commands. Quotas are stored outside any chroot, under the subtree's full path.</summary>
internal abstract class QuotaCommand : CliCommand
{
    private readonly Argument<string?> _path;

    protected QuotaCommand(string name, string description, bool needsPath, params string[] examples)
        : base(name, description, examples) =>
        Add(_path = needsPath ? new("path") { Description = "The root of the subtree." } : ZnodeOptions.OptionalPath());

    public static Command CreateGroup() => new CommandGroup(
        "quota", "Limit the size of a subtree.", new QuotaSetCommand(), new QuotaListCommand(), new QuotaRemoveCommand());

    public sealed override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        ZnodePath typed = TypedPath(call);
        CoordinationClient client = await call.Connection.ConnectWithoutChrootAsync(cancellationToken);
        ZnodePath path = call.ResolvePath((await call.Connection.GetSettingsAsync(cancellationToken)).ToServerPath(typed));
        await RunAsync(call, client, path, cancellationToken);
        return ExitCodes.Success;
    }

    protected static void Show(Invocation call, List<StoredQuota> quotas)
    {
        if (call.Json)
        {
            call.Output.Json(new JsonArray([.. quotas.Select(static quota => new JsonObject
            {
                ["path"] = quota.Path.Value,
                ["znodes"] = ToJson(quota.Znodes),
                ["bytes"] = ToJson(quota.Bytes),
                ["default"] = quota.IsDefault,
            })]));
            return;
        }

        call.Output.Table(
            ["PATH", "ZNODES", "LIMIT", "SIZE", "LIMIT"],
            quotas.Select(static IReadOnlyList<string?> (quota) =>
                [quota.Path.Value, .. ToCells(quota, quota.Znodes, static count => Invariant($"{count:N0}")), .. ToCells(quota, quota.Bytes, Formats.Bytes)]));
        if (quotas.Exists(static quota => quota.IsDefault))
            call.Output.Note(DefaultQuota.Explanation);
    }

    protected ZnodePath TypedPath(Invocation call) => call.ResolvePath(call.Get(_path) ?? ".");

    /// <summary>Runs the command. The client has no chroot, and <paramref name="path"/> includes the connection's chroot.</summary>
    protected abstract Task RunAsync(Invocation call, CoordinationClient client, ZnodePath path, CancellationToken cancellationToken);

    private static JsonObject ToJson(QuotaLimit limit) => new() { ["used"] = limit.Used, ["limit"] = limit.Limit, ["hard"] = limit.IsHard };

    private static string[] ToCells(StoredQuota quota, QuotaLimit limit, Func<long, string> format)
    {
        string kind = quota.IsDefault ? DefaultQuota.Mark : limit.IsHard ? "" : " (soft)";
        return [limit.Used is { } used ? format(used) : "-", limit.Limit is { } max ? format(max) + kind : "-"];
    }
}

internal sealed class QuotaListCommand() : QuotaCommand(
    "list", "Show the quotas on, above and under a path, with their usage.", needsPath: false, "coordination quota list")
{
    protected override async Task RunAsync(Invocation call, CoordinationClient client, ZnodePath path, CancellationToken cancellationToken)
    {
        List<StoredQuota> quotas = (await new QuotaStore(client).ReadAsync(cancellationToken)).FindAll(quota => quota.Overlaps(path));
        Show(call, quotas);
        if (quotas.Count == 0)
            await MissingPath.ReportAsync(call, TypedPath(call), cancellationToken);
    }
}

internal sealed class QuotaRemoveCommand() : QuotaCommand(
    "rm", "Remove a quota. The znodes under it stay.", needsPath: true, "coordination quota rm /app")
{
    protected override async Task RunAsync(Invocation call, CoordinationClient client, ZnodePath path, CancellationToken cancellationToken)
    {
        var store = new QuotaStore(client);
        StoredQuota quota = (await store.ReadAsync(cancellationToken)).Find(known => known.Path == path)
            ?? throw new CliException(ExitCodes.NotFound, $"{path} has no quota of its own. 'coordination quota list' shows all quotas.");
        await store.DeleteAsync(quota, cancellationToken);
        call.Output.Result(new JsonObject { ["path"] = path.Value }, $"Removed the quota of {path}.");
    }
}
