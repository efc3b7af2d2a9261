using Microsoft.Extensions.Options;

namespace Coordination.Recipes;

/// <summary>Guards options that the application binds itself. It keeps values and not objects, because their setup code can depend on a request.</summary>
/// <remarks>It takes no lock, because that code can wait for a service that is reading these options.</remarks>
internal sealed class PlainOptionsGuard(Type type, string name, OptionsGuards host) : OptionsGuard(type, name, host)
{
    public bool ValidatesOnStart { get; set; }

    private OptionsOrigin Origin => field ??= new(this);

    public override object Resolve(IOptionsSetup setup, OptionsAttempt attempt)
    {
        // Most reads are those of requests, with values that are known to work.
        bool isRoutine = Failed.IsEmpty && Good.GetValueOrDefault(SlotOf(attempt)) is { Values.AreLatest: true } && attempt.Values.AreLatest;
        return Origin.AttachTo(attempt.Options is { } same && isRoutine ? same : base.Resolve(setup, attempt));
    }

    /// <summary>Checks options ahead of an asynchronous <c>ValidateOnStart</c>, which bypasses the guard and itself reports a failure.</summary>
    public void CheckOnStart()
    {
        if (Host.WithSetup(Type, setup => !setup.HasAsyncValidators || Resolve(setup, Run(setup)) is not null))
            return;

        ValidatesOnStart = false;
        Failed.Clear();
    }

    /// <summary>Runs for different tenants can read different sections.</summary>
    protected override string SlotOf(OptionsAttempt attempt) => string.Join('\n', attempt.Reads.Roots);

    protected override bool Replaces(OptionsAttempt before) => !before.Values.AreLatest;

    /// <summary>A request's success does not repair a monitor, so that failure stays for a retry.</summary>
    protected override bool IsEndedBy(OptionsFailure failure, OptionsAttempt success) =>
        (!failure.AwaitsRefresh || ChangeWorker.IsCurrentThread) && (failure.IsDisprovedBy(success) || !failure.Attempt.IsCurrent);

    /// <summary>The options may not be read again, so a failure ends when its values change.</summary>
    protected override bool IsOutdated(OptionsFailure failure) => !failure.Attempt.IsCurrent;

    protected override IEnumerable<OptionsFailure> Predict(OptionsAttempt good)
    {
        OptionsFailure[] failures = [.. FindingsOf(good).Where(static finding => finding.Throws)
            .Select(finding => new OptionsFailure(good, finding.Error!, IsRejection: true) { Valid = good.Values, Key = finding.Key })];
        Array.ForEach(failures, LogRejection);
        return failures;
    }

    /// <summary>A timeout does not show that a value is the cause.</summary>
    protected override bool MayUseEarlierValues(OptionsAttempt attempt) => !attempt.MayBeTransient;

    protected override bool MayReviveKeys => ValidatesOnStart;

    protected override OptionsFailure? Assess(IOptionsSetup setup, OptionsFailure failure, OptionsAttempt? good, bool retries)
    {
        // A rule can depend on other options, which earlier values do not bring back.
        OptionsAttempt attempt = failure.Attempt;
        bool preventsStart = ValidatesOnStart && good is not null
            && (attempt.Error is OptionsValidationException || !good.AgreesWith(attempt.Values));

        // Removing a key is no mistake, but an invalid value in the same change is one.
        if (!attempt.MayBeTransient && good?.UsesKeyRemovedIn(attempt) == true && Run(setup, good.WithoutKeysRemovedIn(attempt)).Error is null)
            return failure with { Reason = $"{failure.Reason} A key was removed too, so {Label} cannot use its last valid values." };
        return preventsStart || !attempt.MayBeTransient || retries ? failure with { IsRejection = preventsStart } : null;
    }

    /// <summary>The error can quote the value, so it is logged only if the reason does not explain the problem.</summary>
    protected override void LogRejection(OptionsFailure failure) =>
        Log(failure, failure.Reason, failure.Reason.Contains(ConfigurationRejection.SeeLog, StringComparison.Ordinal) ? failure.SafeError : null);
}
