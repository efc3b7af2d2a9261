using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes;

/// <summary>An options factory of this library, for code that does not know the options type.</summary>
internal interface ICheckedOptionsFactory
{
    /// <summary>The <see cref="OptionsFactory{TOptions}"/> that the application would have without this library.</summary>
    object Standard { get; }

    /// <summary>The validation messages that are constant, and therefore cannot contain a configuration value.</summary>
    IEnumerable<string> FixedMessages { get; }

    /// <summary>Returns the names of the instances that reload with the configuration.</summary>
    IEnumerable<string> NamesIn(IServiceProvider services);

    bool ValidatesAnnotations(string name);

    /// <summary>Binds and validates an instance from the calling thread's snapshot.</summary>
    object CreateUnchecked(string name);
}

/// <summary>
/// Binds each options object from a single snapshot, so that a reload during binding cannot mix old and new values. While a change is
/// rejected, that is the last valid snapshot.
/// </summary>
internal class ConsistentOptionsFactory<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicParameterlessConstructor)] TOptions>(
    IEnumerable<IConfigureOptions<TOptions>> setups,
    IEnumerable<IPostConfigureOptions<TOptions>> postConfigures,
    IEnumerable<IValidateOptions<TOptions>> validations,
    OptionsChecks checks) : IOptionsFactory<TOptions>, ICheckedOptionsFactory
    where TOptions : class
{
    private readonly OptionsFactory<TOptions> _inner = new(checks.StartupValidation.SetupsOf<TOptions>() ?? setups, postConfigures, validations);

    public object Standard => _inner;

    public IEnumerable<string> FixedMessages => validations.OfType<ValidateOptions<TOptions>>().Select(static rule => rule.FailureMessage);

    public IEnumerable<string> NamesIn(IServiceProvider services) => services.GetServices<IOptionsChangeTokenSource<TOptions>>()
        .Select(static source => source.Name ?? Options.DefaultName).Distinct(StringComparer.Ordinal);

    [UnconditionalSuppressMessage("Trimming", "IL2091", Justification = "Only looks for a validator that the application has created.")]
    public bool ValidatesAnnotations(string name) =>
        validations.OfType<DataAnnotationValidateOptions<TOptions>>().Any(validator => (validator.Name ?? name) == name);

    public object CreateUnchecked(string name) => _inner.Create(name);

    public virtual TOptions Create(string name)
    {
        if (checks.Find(typeof(TOptions), name) is { } guard)
            return guard.Create(_inner);

        using (var first = new SnapshotScope())
        {
            TOptions options = _inner.Create(name);
            if (first.IsLatest)
                return options;
        }

        // A newer snapshot arrived during binding. Retry only once, because a frequently written key could make a loop run forever.
        using var second = new SnapshotScope();
        return _inner.Create(name);
    }
}
