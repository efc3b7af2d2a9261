using System.Text.Json;
using System.Text.Json.Nodes;
using Coordination.Protocol;
using Coordination.Server.Tree;

namespace Coordination.Cli.Backups;

/// <summary>Warns of scheduled jobs whose restored record calls for a run that may have finished after the restored point.</summary>
internal static class RepeatedJobs
{
    public static void Warn(Invocation call, DataTree tree) => Warn(
        call,
        tree.All().Where(static znode => znode.Name.SequenceEqual("state"u8) || znode.Name.SequenceEqual("attempts"u8))
            .Select(static znode => (new ZnodePath(znode.Path), (ReadOnlyMemory<byte>)znode.Data.Span.ToArray())));

    public static void Warn(Invocation call, IEnumerable<(ZnodePath Path, ReadOnlyMemory<byte> Data)> restored)
    {
        string[] jobs =
        [
            .. restored.Where(static znode => CallsForRun(znode.Path.Name, znode.Data.Span))
                .Select(static znode => znode.Path.Parent.Value).Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal),
        ];
        if (jobs.Length == 0)
            return;

        call.Output.Warning(
            $"These scheduled jobs may repeat a run that finished after the restored point: {string.Join(", ", jobs)}. To prevent that, "
            + "run 'coordination jobs pause' and then 'coordination jobs resume' for each job before its application starts. "
            + "Use 'coordination jobs cancel' for an unfinished run or a waiting retry.");
    }

    // Applications choose the base path of their jobs, so a record is recognized by its content.
    private static bool CallsForRun(string name, ReadOnlySpan<byte> data)
    {
        try
        {
            return name switch
            {
                "state" => JsonNode.Parse(data) is JsonObject record && IsDue(record),
                "attempts" => JsonNode.Parse(data)?["pending"] is JsonArray and [{ } waiting, ..] && waiting["scheduledTime"] is not null,
                _ => false,
            };
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or FormatException or ArgumentException)
        {
            // The znode is not a job's.
            return false;
        }
    }

    private static bool IsDue(JsonObject record)
    {
        if (record["schedule"] is null || record["runs"] is not JsonArray runs)
            return false;

        bool isUnfinished = runs is [{ } latest, ..] && (string?)latest["outcome"] is "Running" or "Lost" or "Interrupted";
        bool isOverdue = (DateTimeOffset?)record["next"] <= TimeProvider.System.GetUtcNow();
        return isUnfinished || isOverdue || (bool?)record["triggered"] == true;
    }
}
