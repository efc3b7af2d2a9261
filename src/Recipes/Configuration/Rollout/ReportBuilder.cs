using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>Makes a source's report from a snapshot and a verdict. Only the source's worker calls it.</summary>
internal sealed class ReportBuilder(StoredProvider provider)
{
    /// <summary>The keys that changed while the instance ran and from which no options were created, newest first.</summary>
    private string[] _notChecked = [];

    /// <summary>The keys that changed while the instance ran and from whose current value options were created, newest first.</summary>
    private string[] _checked = [];

    /// <summary>The zxid at which each of the options that are held back was first rejected.</summary>
    private Dictionary<string, long> _heldSince = [];

    public void RecordChange(string[] keys)
    {
        if (keys.Length == 0)
            return;

        _checked = KeySections.Without(_checked, keys);
        _notChecked = [.. keys.Distinct(StringComparer.OrdinalIgnoreCase), .. KeySections.Without([.. _notChecked.Take(InstanceReport.MaxListed)], keys)];
    }

    /// <summary>Returns the report without its <see cref="SourceFindings"/>, or null if there is nothing to report yet.</summary>
    public InstanceReport? Build(SourceSnapshot snapshot, ConfigurationVerdict? verdict, bool hasListenerFailed)
    {
        (ConfigurationValues values, SourceProgress progress) = (snapshot.Values, snapshot.Progress);
        OptionsFailure[] rejections = verdict?.Rejections ?? [];
        string[] heldBack = verdict?.HeldBack ?? [];
        RecordReads(values, verdict?.Successes ?? []);
        _heldSince = heldBack.ToDictionary(static label => label, label => _heldSince.GetValueOrDefault(label, progress.Zxid), StringComparer.Ordinal);

        // Writing a report would create the missing chroot, and the source would then read it as an empty configuration.
        if (!progress.HasResult || (provider.Settings.Root.IsRoot && !snapshot.HasRoot))
            return null;

        // Options that await their validation may yet go back to the fallback file's values.
        bool mayUseFile = verdict is { IsProvisional: true } && rejections.Length == 0 && !hasListenerFailed && !snapshot.State.HasChanged
            && provider.FileValues?.KeysThatDiffer(values).Any() == true;
        string? ofOptions = verdict?.RejectionOf(provider)?.Reason;
        string? rejection = ReasonOf(progress.Rejection) ?? ofOptions ?? (hasListenerFailed ? $"A change listener threw. {ConfigurationRejection.SeeLog}" : null);

        // The list promises that all other options are current, so it must be complete.
        bool namesAll = progress.Rejection is null && !hasListenerFailed && ofOptions is not null && heldBack.Length <= InstanceReport.MaxListed;
        SubscriberProblem[] subscribers = verdict?.Subscribers ?? [];
        SubscriberProblem[] delayed = Array.FindAll(subscribers, problem => problem.Guard.Successes.Any(run => verdict!.Concerns(run, provider)));
        IReadOnlyDictionary<string, long> zxids = progress.Zxids.ToDictionary(static pair => pair.Key, pair => mayUseFile ? 0 : pair.Value, StringComparer.Ordinal);
        return new("", Environment.MachineName, Environment.ProcessId, provider.Settings.Layout, zxids, rejection, progress.Rejection is { ReadFailed: true })
        {
            NotChecked = _notChecked,
            Checked = _checked,
            HeldBack = namesAll ? heldBack : [],
            RejectedElsewhere = rejection is null ? heldBack : null,
            LastGoodZxid = rejection is null ? null : LastGoodZxid(rejections),
            Causes = [CauseOf(progress.Rejection), .. rejections.Take(InstanceReport.MaxCauses).Select(CauseOf)],
            LostSubscriber = Array.Find(subscribers, static problem => problem.State.IsLost)?.Message,
            Subscribers = [.. delayed.Select(problem => new SubscriberDelay(problem.Message, ChangedAt(problem.Guard, snapshot), problem.State.IsPending))],
            Notes = hasListenerFailed ? null : [.. rejections.SelectMany(failure => HeldBackBy(failure, values)), .. delayed.SelectMany(Undelivered)],
        };
    }

    /// <summary>Describes why a source keeps its values, without quoting any.</summary>
    private static string? ReasonOf(SourceRejection? rejection) => rejection switch
    {
        null => null,
        { Keys: not null, Error.InnerException: { } thrown } =>
            DotNetInternals.ConversionError(thrown)?.Message ?? $"The source's Validate delegate rejected the values. {ConfigurationRejection.SeeLog}",
        { Error: ZnodeNotFoundException } => "The root was deleted or never created. The instance keeps its previous values.",
        { Error: AccessDeniedException denied } => $"The instance has no permission to read {denied.Path}.",
        _ => rejection.Error.Message,
    };

    private static RejectionCause? CauseOf(SourceRejection? rejection) => rejection is { Keys: { } keys }
        ? new("", keys, rejection.Error.InnerException is not (TimeoutException or OperationCanceledException))
        : null;

    private static IEnumerable<KeyNote> Undelivered(SubscriberProblem problem) =>
        problem.Guard.Successes.SelectMany(static run => run.Reads.Roots).Select(section => new KeyNote(section, KeyNoteKind.Undelivered, problem.Message));

    private RejectionCause CauseOf(OptionsFailure failure)
    {
        string[] keys = [.. failure.ChangedIn(provider)];
        bool isOnlyRoot = keys.Length > 0 && !failure.Attempt.Values.Keys.Any(other => other != provider && failure.ChangedIn(other).Any());
        return new(InstanceReport.Clean(failure.Guard!.Label), keys, isOnlyRoot && !failure.Attempt.MayBeTransient);
    }

    /// <summary>A failed run stops at its first error, so the reads of the earlier successes count too.</summary>
    private IEnumerable<KeyNote> HeldBackBy(OptionsFailure failure, ConfigurationValues values)
    {
        ConfigurationValues valid = failure.Valid?.Of(provider) ?? ConfigurationValues.Empty;
        OptionsAttempt[] runs = [failure.Attempt, .. failure.Guard!.Successes];
        return valid.KeysThatDiffer(values).Where(key => Array.Exists(runs, run => run.Reads.Saw(key, valid)))
            .Select(key => new KeyNote(key, KeyNoteKind.HeldBack, failure.Guard.Label, _heldSince[failure.Guard.Label]));
    }

    private void RecordReads(ConfigurationValues values, OptionsAttempt[] successes)
    {
        string[] read = Array.FindAll(_notChecked, IsRead);
        if (read.Length == 0)
            return;

        _notChecked = KeySections.Without(_notChecked, read);
        _checked = [.. read.Concat(_checked).Take(InstanceReport.MaxChecked)];

        bool IsRead(string key)
        {
            foreach (OptionsAttempt run in successes)
            {
                if (run.Reads.Saw(key, values) && !run.Values.Of(provider).Differs(values, key))
                    return true;
            }

            return false;
        }
    }

    /// <summary>Returns the zxid since which the keys that options read have had their current values.</summary>
    private long ChangedAt(OptionsGuard guard, SourceSnapshot snapshot) => provider.History.Applied
        .TakeWhile(old => guard.Successes.All(run => run.Reads.Agree(old.Values, snapshot.Values))).LastOrDefault()?.Zxid ?? snapshot.Progress.Zxid;

    /// <summary>Returns the zxid of the newest applied values that a later read has not shown to be invalid, or null.</summary>
    private long? LastGoodZxid(OptionsFailure[] rejections)
    {
        OptionsFailure[] own = Array.FindAll(rejections, failure => failure.InUse is { } used && !Agree(failure, failure.Attempt.Values, used.Of(provider)));
        return (provider.History.Applied.FirstOrDefault(old => own.All(failure => Agree(failure, failure.InUse!, old.Values)))
            ?? provider.History.Applied.FirstOrDefault(old => !own.Any(failure => Agree(failure, failure.Attempt.Values, old.Values))))?.Zxid;

        bool Agree(OptionsFailure failure, PinnedValues pinned, ConfigurationValues values) => failure.Attempt.Reads.Agree(pinned.Of(provider), values);
    }
}
