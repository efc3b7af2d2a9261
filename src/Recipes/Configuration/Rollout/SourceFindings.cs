using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>The stored keys that do not have their intended effect. Finding them reads every key, so it is done once for a burst of changes.</summary>
internal sealed record SourceFindings(ConfigurationWarning[] Warnings, KeyNote[] Notes)
{
    /// <summary>The flags whose stored filters hide the value of an earlier source.</summary>
    public string[] FilteredFlags { get; init; } = [];

    public static SourceFindings Of(StoredProvider provider, ConfigurationVerdict verdict, IEnumerable<ConfigurationWarning> ofEarlyReads)
    {
        // Inside a scope, these do not count as direct reads by the application.
        using var scope = new SnapshotScope();
        ConfigurationValues stored = SnapshotScope.ValuesOf(provider);
        IConfiguration configuration = verdict.Guards.Configuration!;
        (KeyNote Note, ConfigurationWarning Warning)[] overridden = [.. SourceConflicts.Overridden(stored, configuration)];
        (string[] Keys, ConfigurationWarning Warning)[] replaced = [.. SourceConflicts.ReplacedElements(stored, provider.Earlier)];
        BindingFinding[] findings =
        [
            .. verdict.Guards.All.SelectMany(static guard => guard.Successes.SelectMany(guard.FindingsOf))
                .Where(finding => finding.Warning is not null && stored.Has(finding.Key))
                .Where(finding => !finding.IsUnknownKey || !verdict.Successes.Any(other => other.Reads.Reach(finding.Key))),
        ];
        IEnumerable<ConfigurationWarning> ofSetup = verdict.Failures.Where(static failure => !failure.IsRejection)
            .Where(failure => failure.Attempt.Reads.Last is null || failure.Attempt.Reads.Touch(stored))
            .Select(static failure => new ConfigurationWarning(
                failure.Attempt.Reads.Roots.FirstOrDefault(""), $"{failure.Reason} No earlier values are in use, so this blocks no other change."));
        IEnumerable<ConfigurationWarning> ofKeys = overridden.Select(static found => found.Warning)
            .Concat(SourceConflicts.ExtendedLists(stored, configuration))
            .Concat(replaced.Select(static found => found.Warning))
            .Concat(findings.Select(static finding => new ConfigurationWarning(finding.Key, $"'{finding.Key}' {finding.Warning}")))
            .DistinctBy(static warning => warning.Key, StringComparer.OrdinalIgnoreCase)
            .OrderBy(static warning => warning.Key, StringComparer.OrdinalIgnoreCase);

        // The application may read a key itself that only resembles a property.
        IEnumerable<KeyNote> misspelled = findings.Where(finding => finding.IsUnknownKey && !provider.DirectReads.Reach(finding.Key))
            .Select(static finding => new KeyNote(finding.Key, KeyNoteKind.Misspelled, ""));
        IEnumerable<KeyNote> hidden = replaced.SelectMany(static found => found.Keys).Select(static key => new KeyNote(key, KeyNoteKind.Hidden, ""));
        return new([.. ofSetup.Distinct(), .. ofEarlyReads, .. ofKeys], [.. overridden.Select(static found => found.Note), .. misspelled, .. hidden])
        {
            FilteredFlags = [.. stored.FilteredFlags().Where(flag => provider.Earlier.HiddenAt(flag).Contains(flag, StringComparer.Ordinal))],
        };
    }

    /// <summary>Options do not get an overridden value, so their read of its key did not check it.</summary>
    public InstanceReport AddTo(InstanceReport report) => report with
    {
        Warnings = Warnings,
        Notes = report.Notes is null ? null : [.. Notes, .. report.Notes],
        Checked = KeySections.Without([.. report.Checked!], Notes.Where(static note => note.Kind == KeyNoteKind.Overridden).Select(static note => note.Key)),
    };
}
