using Microsoft.Extensions.Primitives;

namespace Coordination.Recipes;

/// <summary>Guards options from <c>AddLiveOptions</c>. All readers share one object, which stays in use after any failure.</summary>
internal sealed class LiveOptionsGuard(Type type, string name, OptionsGuards host) : OptionsGuard(type, name, host)
{
    private readonly Lock _gate = new();
    private IChangeToken[] _tokens = [];
    private volatile object? _valid;
    private IChangeToken[] _storedTokens = [];
    private PinnedValues _stored = [];
    private int _otherReloads;

    /// <summary>The last valid object. Reading it runs no setup code and takes no lock.</summary>
    public object? Valid => _valid;

    protected override object? Kept => _valid;

    /// <summary>Returns the shared object, and binds it again if the configuration has changed.</summary>
    /// <param name="currentTokens">Yields the current change tokens whenever it is enumerated.</param>
    public object Get(IOptionsSetup setup, IEnumerable<IChangeToken> currentTokens)
    {
        lock (_gate)
        {
            if (_valid is not null && !Array.Exists(_tokens, static token => token.HasChanged))
                return _valid;

            // Get the change tokens before binding, so that a change during binding causes the options to be bound again.
            _tokens = [.. currentTokens];
            if (_valid is not null && !Array.Exists(_storedTokens, static token => token.HasChanged))
                _otherReloads++;
            OptionsAttempt attempt = OptionsAttempt.Run(setup, Name);
            if (_stored.Any(old => !old.Key.DirectReads.Agree(old.Value, attempt.Values.Of(old.Key))))
                _otherReloads++;
            _stored = attempt.Values;
            _storedTokens = [.. attempt.Values.Keys.Select(static provider => provider.GetReloadToken())];
            object valid = Resolve(setup, attempt);
            return _valid = new OptionsOrigin(this, Successes.FirstOrDefault(), _otherReloads).AttachTo(valid);
        }
    }

    protected override string SlotOf(OptionsAttempt attempt) => "";

    protected override bool Replaces(OptionsAttempt before) => true;

    protected override bool IsEndedBy(OptionsFailure failure, OptionsAttempt success) => true;

    protected override OptionsFailure Assess(IOptionsSetup setup, OptionsFailure failure, OptionsAttempt? good, bool retries) => failure;

    /// <summary>Without earlier values, the read throws, and its caller reports the error.</summary>
    protected override void LogRejection(OptionsFailure failure)
    {
        if (failure.InUse is not null)
            Log(failure, failure.SafeError?.Message ?? failure.Reason, failure.SafeError);
    }
}
