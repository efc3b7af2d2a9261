using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes;

/// <summary>Records how the application's own reads of one options instance end, and answers a rejection from the last good values.</summary>
/// <remarks>
/// It keeps values and not objects, because setup code can depend on a request. It takes no lock, because that code can wait for a
/// service that is reading these options.
/// </remarks>
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "The application cannot bind or validate a member that trimming removed.")]
internal sealed class OptionsGuard(Type type, string name, OptionsGuards host)
{
    /// <summary>The latest success and failure for each set of sections that the setup code reads.</summary>
    private readonly ConcurrentDictionary<string, OptionsAttempt> _good = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, OptionsFailure> _failed = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, string> _logged = new(StringComparer.Ordinal);
    private volatile PinnedValues? _refreshed;
    private bool _hasLostSubscriber;

    public Type Type { get; } = type;

    public string Label { get; } = name.Length == 0 ? type.Name : $"{type.Name} '{name}'";

    public bool IsLive { get; set; }

    public bool ValidatesOnStart { get; set; }

    public bool HasLostSubscriber => Volatile.Read(ref _hasLostSubscriber);

    public ILogger Logger => host.Logger;

    public ICollection<OptionsAttempt> Successes => _good.Values;

    public PinnedValues? EarlierValuesInUse => _failed.Values.FirstOrDefault(static failure => failure.Attempt.IsCurrent)?.InUse;

    /// <summary>Returns the object for the application, or throws what its setup code threw.</summary>
    /// <param name="attempt">The run with the current values.</param>
    /// <param name="kept">The last valid object of live options.</param>
    public object Resolve(IOptionsSetup setup, OptionsAttempt attempt, object? kept = null)
    {
        OptionsAttempt? good = _good.GetValueOrDefault(SlotOf(attempt));
        if (attempt.Options is { } same && !IsLive && _failed.IsEmpty && good is { Values.AreLatest: true } && attempt.Values.AreLatest)
            return same;

        attempt = Validate(setup, attempt);
        if (attempt is { Error: null, Invalid: [] } || (good is not null && !attempt.IsWorseThan(good)))
            return Accept(attempt);

        good ??= Successes.Where(other => other.Covers(attempt)).MaxBy(static other => other.Sequence);

        // One timeout after a change must not leave a monitor with a cached exception.
        bool retries = attempt.MayBeTransient && (ChangeWorker.IsCurrentThread || !host.EarlierValues(good).All(attempt.AgreesWith));
        if (retries && _failed.IsEmpty && Run(setup) is { Error: null } again && !again.IsWorseThan(good ?? again))
        {
            ConfigurationLog.LogSetupRetried(host.Logger, Label, attempt.Error);
            return Accept(again);
        }

        OptionsAttempt? earlier = kept is not null && good is not null ? good with { Options = kept } : TryEarlierValues(setup, attempt, good);
        if (earlier is null)
            return attempt.Error is null ? Accept(attempt) : Fail(setup, attempt, good, retries);

        if (good is null && _good.Count < OptionsGuards.Capacity)
            _good.TryAdd(SlotOf(earlier), earlier with { Options = null, Findings = Inspect(earlier) });
        Record(new(attempt with { Options = null }, ReasonOf(setup, attempt, earlier), IsRejection: true, earlier.Values));
        return earlier.Options!;
    }

    /// <summary>Returns what is wrong with the current values. It runs no setup code.</summary>
    public List<OptionsFailure> Failures()
    {
        List<OptionsFailure> failures = [.. _failed.Values.Where(failure => IsLive || failure.Attempt.IsCurrent)];
        foreach (OptionsAttempt good in Successes.Where(good => !failures.Exists(failure => good.Covers(failure.Attempt))).ToArray())
        {
            if (good is { Invalid.Length: > 0, IsCurrent: true })
                failures.AddRange(good.Invalid.Select(member => new OptionsFailure(good, ReasonOf(member), IsRejection: false)));
            else if (!IsLive)
                failures.AddRange(FindingsOf(good).Where(static finding => finding.Throws)
                    .Select(finding => Log(new(good, finding.Error!, IsRejection: true) { Valid = good.Values, Key = finding.Key })));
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
        foreach (KeyValuePair<string, OptionsFailure> failed in _failed.Where(static failed => failed.Value.Attempt is { MayBeTransient: true, IsCurrent: true }))
        {
            if (host.WithSetup(Type, setup => Run(setup) is { MayBeTransient: false } again && again.Covers(failed.Value.Attempt)) && _failed.TryRemove(failed))
                host.Changed(true);
        }
    }

    public void OnSubscriber(bool isLost)
    {
        if (Interlocked.Exchange(ref _hasLostSubscriber, isLost) != isLost)
            host.Changed(false);
    }

    public bool WorksWith(PinnedValues values) => host.WithSetup(Type, setup => Run(setup, values).Error is null);

    /// <summary>Checks options ahead of an asynchronous <c>ValidateOnStart</c>, which bypasses the guard and itself reports a failure.</summary>
    public void CheckOnStart()
    {
        if (host.WithSetup(Type, setup => !setup.HasAsyncValidators || IsLive || Resolve(setup, Run(setup)) is not null))
            return;

        ValidatesOnStart = false;
        _failed.Clear();
    }

    private string SlotOf(OptionsAttempt attempt) => IsLive ? "" : string.Join('\n', attempt.Reads.Roots);

    private OptionsAttempt Run(IOptionsSetup setup, PinnedValues? values = null) => Validate(setup, OptionsAttempt.Run(setup, name, values));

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
        // Neither a timeout nor values that have worked show that a value is the cause.
        if ((attempt.MayBeTransient && !IsLive) || good?.AgreesWith(attempt.Values) == true)
            return null;

        List<OptionsAttempt> failed = [attempt];
        foreach (PinnedValues values in host.EarlierValues(good).Where(values => !failed.Exists(known => known.AgreesWith(values))))
        {
            OptionsAttempt earlier = Run(setup, values);
            bool revivesKey = !IsLive && !ValidatesOnStart && failed.Exists(earlier.UsesKeyRemovedIn);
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
        OptionsAttempt? before = _good.GetValueOrDefault(slot);
        bool isNew = before is null ? _good.Count < OptionsGuards.Capacity : IsLive || !before.Values.AreLatest;
        if (isNew)
            _good[slot] = attempt with { Options = null, Findings = Inspect(attempt) };

        bool hasRecovered = false;
        foreach ((string key, OptionsFailure failure) in _failed)
        {
            // A request's success does not repair a monitor, so that failure stays for Retry.
            if (failure.AwaitsRefresh && !IsLive && !ChangeWorker.IsCurrentThread)
                continue;

            bool isDisproved = attempt.Covers(failure.Attempt) && failure.Attempt.AgreesWith(attempt.Values);
            if (IsLive || isDisproved || !failure.Attempt.IsCurrent)
                isNew |= _failed.TryRemove(new(key, failure));
            hasRecovered |= isDisproved && (failure.Attempt.MayBeTransient || failure.InUse is not null);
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
        // A rule can depend on other options, which earlier values do not bring back.
        bool preventsStart = IsLive || (ValidatesOnStart && good is not null && (attempt.Error is OptionsValidationException || !good.AgreesWith(attempt.Values)));

        // Removing a key is no mistake, but an invalid value in the same change is one.
        bool hasInvalidValue = !attempt.MayBeTransient && good?.UsesKeyRemovedIn(attempt) == true && Run(setup, good.WithoutKeysRemovedIn(attempt)).Error is null;
        string consequence = hasInvalidValue ? $" A key was removed too, so {Label} cannot use its last valid values." : "";
        if (preventsStart || !attempt.MayBeTransient || retries)
            Record(new(attempt, ReasonOf(setup, attempt, earlier: null) + consequence, preventsStart || hasInvalidValue) { Valid = good?.Values });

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
        OptionsFailure? before = _failed.GetValueOrDefault(slot);
        if (before is null && _failed.Count >= OptionsGuards.Capacity)
            return;

        _failed[slot] = failure with { IsInListener = ChangeWorker.IsCurrentThread || before is { AwaitsRefresh: true } };
        if (failure.InUse is not null || (failure.IsRejection && !IsLive))
            Log(failure);
        else if (before is null && failure is { IsRejection: false, Attempt.MayBeTransient: true })
            ConfigurationLog.LogSetupFailed(host.Logger, Label, failure.Attempt.Error);
        if (before is not { Attempt.IsCurrent: true } || before.Reason != failure.Reason || before.IsRejection != failure.IsRejection)
            host.Changed(false);
    }

    private string ReasonOf(InvalidMember member) => $"{Label} failed validation: {member.Path} is invalid.";

    private string ReasonOf(IOptionsSetup setup, OptionsAttempt attempt, OptionsAttempt? earlier) => attempt.Error is { } error
        ? DotNetInternals.ConversionError(error, attempt.Reads)?.Message ?? ConfigurationRejection.OfOptions(Label, error, setup.FixedMessages)
        : ReasonOf(attempt.Invalid.Except(earlier!.Invalid).First());

    private OptionsFailure Log(OptionsFailure failure)
    {
        // The error can quote the value, so plain options log it only if the reason does not explain the problem.
        bool needsError = IsLive || failure.Reason.Contains(ConfigurationRejection.SeeLog, StringComparison.Ordinal);
        Exception? error = needsError && failure.Attempt.Error is { } thrown ? DotNetInternals.ConversionError(thrown) ?? thrown : null;
        if (_logged.TryAdd(failure.Reason, ""))
            ConfigurationLog.LogInvalidOptions(host.Logger, Label, InstanceReport.Clean(IsLive && error is not null ? error.Message : failure.Reason), error);
        return failure;
    }
}
