using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes;

/// <summary>The setup and validation code of an options type, for callers that do not know the type.</summary>
internal interface IOptionsSetup
{
    /// <summary>The factory that the application would have without this library, reading the values that the guard has chosen.</summary>
    object ForStartup { get; }

    /// <summary>The validation messages that are constant, and therefore cannot contain a configuration value.</summary>
    IEnumerable<string> FixedMessages { get; }

    bool HasAsyncValidators { get; }

    bool ValidatesAnnotations(string name);

    object CreateUnguarded(string name);
}

/// <summary>Binds each options object from a single snapshot, and passes the result to its <see cref="OptionsGuard"/>.</summary>
internal class ConsistentOptionsFactory<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicParameterlessConstructor)] TOptions>(
    IEnumerable<IConfigureOptions<TOptions>> setups,
    IEnumerable<IPostConfigureOptions<TOptions>> postConfigures,
    IEnumerable<IValidateOptions<TOptions>> validations,
    OptionsGuards guards) : IOptionsFactory<TOptions>, IOptionsSetup
    where TOptions : class
{
    public object Inner { get; protected init; } = new OptionsFactory<TOptions>(guards.Internals.WithStandardFactories(setups), postConfigures, validations);

    public object ForStartup =>
        Inner.GetType() == typeof(OptionsFactory<TOptions>) ? new OptionsFactory<TOptions>([new AllSteps(guards, setups, postConfigures)], [], validations) : Inner;

    public IEnumerable<string> FixedMessages => validations.OfType<ValidateOptions<TOptions>>().Select(static rule => rule.FailureMessage);

    public bool HasAsyncValidators => validations.Any(DotNetInternals.IsAsyncValidator);

    public bool ValidatesAnnotations(string name) => guards.Internals.ValidatesAnnotations(typeof(TOptions), name, validations);

    public object CreateUnguarded(string name) => ((IOptionsFactory<TOptions>)Inner).Create(name);

    public virtual TOptions Create(string name)
    {
        OptionsAttempt attempt = OptionsAttempt.Run(this, name);

        // A value changed during binding. Retry only once, because a frequently written key could make a loop run forever.
        if (!attempt.IsCurrent)
            attempt = OptionsAttempt.Run(this, name);

        // During a change, a setup step can fail before the step that reads the configuration.
        bool usesConfiguration = attempt.Reads.Last is not null || (attempt.MayBeTransient && ChangeWorker.IsCurrentThread);
        object? options = attempt.Options;
        if (usesConfiguration && guards.Configuration is not null)
            options = guards.Of(typeof(TOptions), name ?? Options.DefaultName).Resolve(this, attempt);
        else if (attempt.Error is not null)
            ExceptionDispatchInfo.Throw(attempt.Error);
        guards.OnRead(typeof(TOptions), name ?? Options.DefaultName, this, attempt);
        if (DotNetInternals.IsStartupList(typeof(TOptions)) && guards.Configuration is not null)
            guards.OnStarting(DotNetInternals.GuardsOf(options!, guards));
        return (TOptions)options!;
    }

    private sealed class AllSteps(OptionsGuards guards, IEnumerable<IConfigureOptions<TOptions>> first, IEnumerable<IPostConfigureOptions<TOptions>> last)
        : IConfigureNamedOptions<TOptions>
    {
        public void Configure(TOptions options) => Configure(Options.DefaultName, options);

        public void Configure(string? name, TOptions options)
        {
            OptionsGuard guard = guards.Of(typeof(TOptions), name ?? Options.DefaultName);
            using var scope = new SnapshotScope(guard.EarlierValuesInUse) { Reads = new() };
            new Filler(options, first, last).Create(name!);

            // .NET 11 goes on to fill the monitor's cache, if it is empty.
            if (guard is LiveOptionsGuard)
                new OptionsOrigin(guard, new(scope.Pinned, scope.Reads, Options: null, Error: null)).AttachTo(options);
        }
    }

    private sealed class Filler(TOptions options, IEnumerable<IConfigureOptions<TOptions>> first, IEnumerable<IPostConfigureOptions<TOptions>> last)
        : OptionsFactory<TOptions>(first, last)
    {
        protected override TOptions CreateInstance(string name) => options;
    }
}
