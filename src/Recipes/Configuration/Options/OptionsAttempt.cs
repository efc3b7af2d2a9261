using System.ComponentModel.DataAnnotations;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes;

/// <summary>One run of the setup code of an options instance: what it read, and how it ended.</summary>
internal sealed record OptionsAttempt(PinnedValues Values, KeyReads Reads, object? Options, Exception? Error)
{
    public long Sequence { get; } = ValueHistory.NextSequence();

    /// <summary>The nested members that violate their data annotations.</summary>
    public InvalidMember[] Invalid { get; init; } = [];

    public BindingFinding[] Findings { get; init; } = [];

    /// <summary>Caches what binding the same sections from later values would find.</summary>
    public Tuple<PinnedValues, BindingFinding[]>? Prediction { get; set; }

    /// <summary>Whether everything that was read still has the same value.</summary>
    public bool IsCurrent => AgreesWith([]);

    /// <summary>Whether the error is neither a conversion nor a validation error, so that the same values may work later.</summary>
    public bool MayBeTransient =>
        Error is not (null or OptionsValidationException or FormatException or OverflowException) && DotNetInternals.ConversionError(Error, Reads) is null
        && Error.GetBaseException() is not (ValidationException or (ArgumentException and not ArgumentNullException));

    public static OptionsAttempt Run(IOptionsSetup setup, string name, PinnedValues? values = null)
    {
        using var scope = new SnapshotScope(values) { Reads = new() };
        try
        {
            return new(scope.Pinned, scope.Reads, setup.CreateUnguarded(name), Error: null);
        }
        catch (Exception e)
        {
            return new(scope.Pinned, scope.Reads, Options: null, e);
        }
    }

    public bool AgreesWith(PinnedValues other) => Values.Keys.All(provider => Reads.Agree(Values[provider], other.Of(provider)));

    /// <summary>Whether this run read every section that another one did. Runs for different tenants can read different sections.</summary>
    public bool Covers(OptionsAttempt other) => Array.TrueForAll(other.Reads.Roots, Reads.Paths.Contains);

    public bool UsesKeyRemovedIn(OptionsAttempt later) => Values.Any(own => Reads.Removed(own.Value, later.Values.Of(own.Key)).Any());

    public PinnedValues WithoutKeysRemovedIn(OptionsAttempt later)
    {
        PinnedValues rest = [];
        foreach ((SnapshotProvider provider, ConfigurationValues own) in Values)
            rest[provider] = Reads.Removed(own, later.Values.Of(provider)).Aggregate(own, static (values, key) => values.Without(key));
        return rest;
    }

    public bool IsWorseThan(OptionsAttempt other) => other.Error is null && (Error is not null || Invalid.Except(other.Invalid).Any());
}

/// <param name="Reason">One or more sentences that contain no configuration value.</param>
/// <param name="IsRejection">Whether a change caused the failure. Otherwise it is a warning, and blocks no change.</param>
/// <param name="InUse">The earlier values that the application got instead, or null.</param>
internal sealed record OptionsFailure(OptionsAttempt Attempt, string Reason, bool IsRejection, PinnedValues? InUse = null)
{
    /// <summary>Whether a change listener got this result. A monitor keeps it until the next notification.</summary>
    public bool IsInListener { get; init; }

    /// <summary>Is set in a <see cref="ConfigurationVerdict"/>.</summary>
    public OptionsGuard? Guard { get; init; }

    /// <summary>The last values that worked, or null.</summary>
    public PinnedValues? Valid { get; init; } = InUse;

    /// <summary>The key that the next read will fail to convert. <see cref="Attempt"/> is then the last success.</summary>
    public string? Key { get; init; }

    public bool AwaitsRefresh => IsInListener && Attempt is { MayBeTransient: true, IsCurrent: true };

    /// <summary>The error, without the value if it is a conversion error.</summary>
    public Exception? SafeError => Attempt.Error is { } thrown ? DotNetInternals.ConversionError(thrown) ?? thrown : null;

    public bool IsDisprovedBy(OptionsAttempt success) => success.Covers(Attempt) && Attempt.AgreesWith(success.Values);

    /// <summary>Returns the keys of a provider that the failed run read, and that have changed since the options last worked.</summary>
    public IEnumerable<string> ChangedIn(SnapshotProvider provider)
    {
        (ConfigurationValues? valid, ConfigurationValues failed) = (Valid?.Of(provider), Key is null ? Attempt.Values.Of(provider) : provider.Values);
        return valid?.KeysThatDiffer(failed).Where(key => Key?.Equals(key, StringComparison.OrdinalIgnoreCase)
            ?? (Attempt.Reads.Saw(key, failed) || Attempt.Reads.Saw(key, valid))) ?? [];
    }
}
