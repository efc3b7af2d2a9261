using System.Text.Json.Nodes;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;

namespace Coordination.Dashboard;

internal static class RolloutJson
{
    private const int MaxListed = 10;

    /// <summary>Counts the instances in each state, and lists a limited number of them.</summary>
    public static JsonObject ToJson(this RootStatus status) => new()
    {
        ["root"] = status.Root.Value,
        ["problem"] = status.Problem,
        ["effect"] = status.DescribeEffect(),
        ["applied"] = status.Count(RolloutState.Applied),
        ["rejected"] = status.Count(RolloutState.Rejected),
        ["unknown"] = status.Count(RolloutState.Unknown),
        ["instances"] = ViewJson.List(status.Instances.Where(static instance => instance.State != RolloutState.Applied)
            .OrderBy(static instance => instance.State != RolloutState.Rejected)
            .Take(MaxListed)
            .Select(static instance => new JsonObject
            {
                ["application"] = instance.Application,
                ["host"] = instance.Host,
                ["identity"] = IdentityOf(instance),
                ["state"] = instance.State == RolloutState.Rejected ? "rejected" : "unknown",
                ["reason"] = instance.Reason,
            })),
        ["appliedBy"] = ViewJson.List(status.Instances.Where(static instance => instance.State == RolloutState.Applied)
            .Take(MaxListed)
            .Select(static instance => new JsonObject { ["application"] = instance.Application, ["identity"] = IdentityOf(instance) })),
        ["notChecked"] = ViewJson.List(status.Instances
            .SelectMany(static instance => RootStatus.NotCheckedIn(instance).Except(instance.DeletedKeys, StringComparer.OrdinalIgnoreCase))
            .Distinct(StringComparer.OrdinalIgnoreCase)
            .Select(static key => (JsonNode)key)),
        ["warningCount"] = status.Warnings.Count,
        ["warnings"] = ViewJson.List(status.Warnings.Take(MaxListed).Select(static instances => new JsonObject
        {
            ["key"] = instances.Key.Key,
            ["message"] = instances.Key.Message,
            ["application"] = instances.First().Application,
            ["identity"] = IdentityOf(instances.First()),
            ["others"] = instances.Count() - 1,
        })),
    };

    /// <summary>Describes the rollout of one change. If it did not cause the rejections, <c>change</c> says what became of it.</summary>
    public static JsonObject ToJson(this RootStatus status, ConfigurationCommit commit)
    {
        RootStatus after = status.After(commit);
        var origin = new RejectionOrigin(commit, after.Instances);
        IEnumerable<string> older = origin.IsThisChange ? origin.DescribeRejectionsBefore(IdentityOf) : origin.DescribeOlderRejections(IdentityOf);
        JsonObject json = (after with { Instances = origin.ForThisChange() }).ToJson();
        json["change"] = origin.IsThisChange ? null : origin.DescribeChange();
        json["older"] = ViewJson.List(older.Take(MaxListed).Select(static line => (JsonNode)line));
        return json;
    }

    /// <summary>Names a process as its locks and jobs do.</summary>
    public static string IdentityOf(ConfigurationInstance instance) => instance.Host.Length == 0
        ? ""
        : Invariant($"{instance.Host}/{instance.ProcessId}");
}
