using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

/// <summary>Records how the application's own reads of one options instance end, and answers a rejection from the last good values.</summary>
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "The application cannot bind or validate a member that trimming removed.")]
internal abstract class OptionsGuard(Type type, string name, OptionsGuards host)
{
    private readonly ConcurrentDictionary<string, string> _logged = new(StringComparer.Ordinal);
    private volatile PinnedValues? _refreshed;

    public Type Type { get; } = type;

    public string Label { get; } = name.Length == 0 ? type.Name : $"{type.Name} '{name}'";

    public OptionsGuards Host => host;

    public Subscribers Subscribers { get; } = host.NewSubscribers();

    public ILogger Logger => host.Logger;

    public ICollection<OptionsAttempt> Successes => Good.Values;

    public PinnedValues? EarlierValuesInUse => Failed.Values.FirstOrDefault(static failure => failure.Attempt.IsCurrent)?.InUse;

    protected string Name => name;

    /// <summary>The latest success in each <see cref="SlotOf">slot</see>.</summary>
    protected ConcurrentDictionary<string, OptionsAttempt> Good { get; } = new(StringComparer.Ordinal);

    protected ConcurrentDictionary<string, OptionsFailure> Failed { get; } = new(StringComparer.Ordinal);

    /// <summary>The last valid object, if all readers share it.</summary>
    protected virtual object? Kept => null;

    /// <summary>Whether earlier values may bring back a key that has been removed.</summary>
    protected virtual bool MayReviveKeys => true;

    /// <summary>Returns the object for the application, or throws what its setup code threw.</summary>
    /// <param name="attempt">The run with the current values.</param>
    public virtual object Resolve(IOptionsSetup setup, OptionsAttempt attempt)
    {
        OptionsAttempt? good = Good.GetValueOrDefault(SlotOf(attempt));
        attempt = Validate(setup, attempt);
        if (attempt is { Error: null, Invalid: [] } || (good is not null && !attempt.IsWorseThan(good)))
            return Accept(attempt);

        good ??= Successes.Where(other => other.Covers(attempt)).MaxBy(static other => other.Sequence);

        // One timeout after a change must not leave a monitor with a cached exception.
        bool retries = attempt.MayBeTransient && (ChangeWorker.IsCurrentThread || !host.EarlierValues(good).All(attempt.AgreesWith));
        if (retries && Failed.IsEmpty && Run(setup) is { Error: null } again && !again.IsWorseThan(good ?? again))
        {
            OptionsLog.LogSetupRetried(host.Logger, Label, attempt.Error);
            return Accept(again);
        }

        OptionsAttempt? earlier = Kept is { } kept && good is not null ? good with { Options = kept } : TryEarlierValues(setup, attempt, good);
        if (earlier is null)
            return attempt.Error is null ? Accept(attempt) : Fail(setup, attempt, good, retries);

        if (good is null && Good.Count < OptionsGuards.Capacity)
            Good.TryAdd(SlotOf(earlier), earlier with { Options = null, Findings = Inspect(earlier) });
        Record(new(attempt with { Options = null }, ReasonOf(setup, attempt, earlier), IsRejection: true, earlier.Values));
        return earlier.Options!;
    }

    /// <summary>Returns what is wrong with the current values. It runs no setup code.</summary>
    public List<OptionsFailure> Failures()
    {
        List<OptionsFailure> failures = [.. Failed.Values.Where(failure => !IsOutdated(failure))];
        foreach (OptionsAttempt good in Successes.Where(good => !failures.Exists(failure => good.Covers(failure.Attempt))).ToArray())
        {
            if (good is { Invalid.Length: > 0, IsCurrent: true })
                failures.AddRange(good.Invalid.Select(member => new OptionsFailure(good, ReasonOf(member), IsRejection: false)));
            else
                failures.AddRange(Predict(good));
        }

        if (failures.Count == 0)
            _logged.Clear();
        return failures;
    }

    /// <summary>Returns the findings of a run, with a prediction for the keys that have changed since.</summary>
    public IEnumerable<BindingFinding> FindingsOf(OptionsAttempt good)
    {
        if (good.Prediction is { Item1.AreLatest: true } cached)
            return cached.Item2;

        PinnedValues now = [];
        foreach (SnapshotProvider provider in good.Values.Keys)
            now[provider] = provider.Values;

        // If the options were created although the binder fails on a key, the application parses that key itself.
        IEnumerable<BindingFinding> predicted = good.AgreesWith(now)
            ? []
            : Inspect(good with { Values = now }).Where(finding => !good.Findings.Any(old => old.Throws && old.Key == finding.Key));
        return (good.Prediction = new(now, [.. good.Findings.Where(old => !old.Throws && !HasChanged(old)), .. predicted.Where(HasChanged)])).Item2;

        bool HasChanged(BindingFinding finding) => now.Keys.Any(provider =>
            good.Values[provider].Differs(now[provider], finding.Key) || good.Values[provider].Has(finding.Key) != now[provider].Has(finding.Key));
    }

    /// <summary>Runs setup code again that may have failed by chance, and refreshes the monitor if it now works.</summary>
    public void Retry()
    {
        foreach (KeyValuePair<string, OptionsFailure> failed in Failed.Where(static failed => failed.Value.Attempt is { MayBeTransient: true, IsCurrent: true }))
        {
            if (host.WithSetup(Type, setup => Run(setup) is { MayBeTransient: false } again && again.Covers(failed.Value.Attempt)) && Failed.TryRemove(failed))
                host.Changed(true);
        }
    }

    public bool WorksWith(PinnedValues values) => host.WithSetup(Type, setup => Run(setup, values).Error is null);

    /// <summary>Names the set of runs of which only the latest success and failure are kept.</summary>
    protected abstract string SlotOf(OptionsAttempt attempt);

    /// <summary>Whether a new success replaces an earlier one of its slot.</summary>
    protected abstract bool Replaces(OptionsAttempt before);

    protected abstract bool IsEndedBy(OptionsFailure failure, OptionsAttempt success);

    /// <summary>Decides how to record a failure for which no earlier values work, or returns null to forget it.</summary>
    /// <param name="retries">Whether the failure may be transient, and is worth a retry.</param>
    protected abstract OptionsFailure? Assess(IOptionsSetup setup, OptionsFailure failure, OptionsAttempt? good, bool retries);

    protected abstract void LogRejection(OptionsFailure failure);

    protected virtual bool IsOutdated(OptionsFailure failure) => false;

    /// <summary>Returns the failures that the next read will have, if the options are not bound at each change.</summary>
    protected virtual IEnumerable<OptionsFailure> Predict(OptionsAttempt good) => [];

    protected virtual bool MayUseEarlierValues(OptionsAttempt attempt) => true;

    protected OptionsAttempt Run(IOptionsSetup setup, PinnedValues? values = null) => Validate(setup, OptionsAttempt.Run(setup, name, values));

    protected void Log(OptionsFailure failure, string text, Exception? error)
    {
        if (_logged.TryAdd(failure.Reason, ""))
            OptionsLog.LogInvalidOptions(host.Logger, Label, PrintableText.Clean(text), error);
    }

    private OptionsAttempt Validate(IOptionsSetup setup, OptionsAttempt attempt) =>
        RuntimeFeature.IsDynamicCodeSupported && attempt.Options is { } options && setup.ValidatesAnnotations(name)
            ? attempt with { Invalid = NestedAnnotations.Check(options) }
            : attempt;

    private BindingFinding[] Inspect(OptionsAttempt attempt)
    {
        if (!RuntimeFeature.IsDynamicCodeSupported || !host.Providers().Any(provider => attempt.Reads.Touch(attempt.Values.Of(provider))))
            return [];

        using var scope = new SnapshotScope(attempt.Values);
        return BindingInspector.Inspect(host.Configuration!, Type, attempt.Reads, attempt.Options);
    }

    private OptionsAttempt? TryEarlierValues(IOptionsSetup setup, OptionsAttempt attempt, OptionsAttempt? good)
    {
        // Values that have worked are not the cause.
        if (!MayUseEarlierValues(attempt) || good?.AgreesWith(attempt.Values) == true)
            return null;

        List<OptionsAttempt> failed = [attempt];
        foreach (PinnedValues values in host.EarlierValues(good).Where(values => !failed.Exists(known => known.AgreesWith(values))))
        {
            OptionsAttempt earlier = Run(setup, values);
            bool revivesKey = !MayReviveKeys && failed.Exists(earlier.UsesKeyRemovedIn);
            if (attempt.IsWorseThan(earlier) && !revivesKey)
                return earlier;

            // A dependency is down, and each further run could wait for its timeout.
            if (earlier.MayBeTransient && failed.Count > 2)
                break;
            failed.Add(earlier);
        }

        return null;
    }

    private object Accept(OptionsAttempt attempt)
    {
        string slot = SlotOf(attempt);
        OptionsAttempt? before = Good.GetValueOrDefault(slot);
        bool isNew = before is null ? Good.Count < OptionsGuards.Capacity : Replaces(before);
        if (isNew)
            Good[slot] = attempt with { Options = null, Findings = Inspect(attempt) };

        bool hasRecovered = false;
        foreach ((string key, OptionsFailure failure) in Failed.Where(failed => IsEndedBy(failed.Value, attempt)))
        {
            isNew |= Failed.TryRemove(new(key, failure));
            hasRecovered |= failure.IsDisprovedBy(attempt) && (failure.Attempt.MayBeTransient || failure.InUse is not null);
        }

        // Refresh once for each change, because setup code that needs a request fails again in every refresh.
        bool refreshes = hasRecovered && !ChangeWorker.IsCurrentThread && _refreshed is not { AreLatest: true };
        if (refreshes)
            _refreshed = attempt.Values;
        if (isNew)
            host.Changed(refreshes);
        return attempt.Options!;
    }

    private object Fail(IOptionsSetup setup, OptionsAttempt attempt, OptionsAttempt? good, bool retries)
    {
        if (Assess(setup, new(attempt, ReasonOf(setup, attempt, earlier: null), IsRejection: true) { Valid = good?.Values }, good, retries) is { } failure)
            Record(failure);

        // A host cannot even report an error without loggers, so they skip the stored keys that they cannot read.
        OptionsAttempt rest = attempt;
        while (DotNetInternals.IsLogging(Type) && rest is { Error: not null, Reads.Last: { } key }
            && rest.Values.FirstOrDefault(pinned => pinned.Value.Keys.ContainsKey(key)) is { Key: not null } source)
        {
            rest = Run(setup, new(rest.Values) { [source.Key] = source.Value.Without(key) });
        }

        host.Reported.TryAdd(attempt.Error!, null);
        if (rest.Options is null)
            ExceptionDispatchInfo.Throw(attempt.Error!);
        return rest.Options;
    }

    private void Record(OptionsFailure failure)
    {
        string slot = SlotOf(failure.Attempt);
        OptionsFailure? before = Failed.GetValueOrDefault(slot);
        if (before is null && Failed.Count >= OptionsGuards.Capacity)
            return;

        Failed[slot] = failure with { IsInListener = ChangeWorker.IsCurrentThread || before is { AwaitsRefresh: true } };
        if (failure.IsRejection)
            LogRejection(failure);
        else if (before is null && failure.Attempt.MayBeTransient)
            OptionsLog.LogSetupFailed(host.Logger, Label, failure.Attempt.Error);
        if (before is not { Attempt.IsCurrent: true } || before.Reason != failure.Reason || before.IsRejection != failure.IsRejection)
            host.Changed(false);
    }

    private string ReasonOf(InvalidMember member) => $"{Label} failed validation: {member.Path} is invalid.";

    private string ReasonOf(IOptionsSetup setup, OptionsAttempt attempt, OptionsAttempt? earlier) => attempt.Error is { } error
        ? DotNetInternals.ConversionError(error, attempt.Reads)?.Message ?? ConfigurationRejection.OfOptions(Label, error, setup.FixedMessages)
        : ReasonOf(attempt.Invalid.Except(earlier!.Invalid).First());
}
