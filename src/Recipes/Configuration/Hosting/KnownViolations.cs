using System.Collections.Immutable;
using System.Runtime.CompilerServices;

namespace Coordination.Recipes;

/// <summary>The violations that the host started with. They cause warnings, and block no change.</summary>
internal sealed class KnownViolations
{
    private readonly ConditionalWeakTable<Exception, object?> _expected = [];

    /// <summary>Null until the host has chosen the values to start with.</summary>
    private ImmutableHashSet<string>? _identities;

    /// <summary>Whether a violation is a reason to reject the configuration.</summary>
    public bool Blocks(ConfigurationViolation violation) =>
        !violation.IsUnrelated && Volatile.Read(ref _identities) is { } known && !known.Contains(violation.Identity);

    /// <summary>Records an exception from options that have already failed their trial.</summary>
    public void Expect(Exception error) => _expected.TryAdd(error, null);

    public bool IsExpected(Exception error) => _expected.TryGetValue(error, out _);

    public void StartWith(IEnumerable<ConfigurationViolation> violations) => Volatile.Write(ref _identities, [.. IdentitiesOf(violations)]);

    /// <summary>Forgets the violations that have been fixed, so that they are rejected if they return.</summary>
    public void KeepOnly(IReadOnlyList<ConfigurationViolation> current) =>
        ImmutableInterlocked.Update(ref _identities, known => known?.Intersect(IdentitiesOf(current)));

    private static IEnumerable<string> IdentitiesOf(IEnumerable<ConfigurationViolation> violations) =>
        violations.Select(static violation => violation.Identity);
}
