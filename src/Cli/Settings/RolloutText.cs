using Coordination.Recipes;
using Coordination.Recipes.Doctor;

namespace Coordination.Cli.Settings;

/// <summary>Describes whether the running application instances applied or rejected a configuration.</summary>
internal static class RolloutText
{
    public const string StartRisk = "A new instance can fail to start without a fallback file.";

    public static string NoInstances(string root) =>
        $"No running instance reports for {root}. Check --app, --root, --layout, --application and --profile.";

    public static string NameOf(RolloutState state) => state.ToString().ToLowerInvariant();

    public static string Describe(ConfigurationInstance instance) =>
        $"{NameOf(instance.State)}: {LabelOf(instance)}. {instance.Reason}";

    /// <summary>Returns each distinct warning once, with the instances that report it.</summary>
    public static IEnumerable<string> WarningsOf(IReadOnlyList<ConfigurationInstance> instances) =>
        from instance in instances
        from warning in instance.Warnings
        group LabelOf(instance) by warning into same
        select $"{same.Key.Message} ({ZnodeOptions.Some([.. same])})";

    public static void NoteUncheckedKeys(Invocation call, RootStatus status)
    {
        if (status.NotChecked is [_, ..] keys)
            call.Output.Note($"not checked: {ZnodeOptions.Some([.. keys])}. An instance checks a key only when it creates options from it.");
    }

    /// <summary>Returns a sentence such as <c>0 applied, 3 rejected: Prices:Vat is not an Int32.</c></summary>
    public static string Summarize(IReadOnlyList<ConfigurationInstance> instances)
    {
        int Count(RolloutState state) => instances.Count(instance => instance.State == state);

        string unknown = Count(RolloutState.Unknown) is > 0 and var count ? Invariant($", {count} unknown") : "";
        int warnedCount = instances.Count(static instance => instance is { State: RolloutState.Applied, Warnings.Count: > 0 });
        int uncheckedCount = instances.Count(static instance => RootStatus.NotCheckedIn(instance).Any());
        string warned = (warnedCount, uncheckedCount) switch
        {
            (0, 0) => "",
            (_, 0) => Invariant($" ({warnedCount} with warnings)"),
            (0, _) => Invariant($" ({uncheckedCount} not checked)"),
            _ => Invariant($" ({warnedCount} with warnings, {uncheckedCount} not checked)"),
        };
        string? reason = instances.FirstOrDefault(static instance => instance.State == RolloutState.Rejected)?.Reason;
        return $"{Count(RolloutState.Applied)} applied{warned}, {Count(RolloutState.Rejected)} rejected{unknown}"
            + (reason is null ? "." : $": {reason.TrimEnd('.')}.");
    }

    public static string LabelOf(ConfigurationInstance instance) => Invariant($"{instance.Application} on {instance.Host}/{instance.ProcessId}");
}
