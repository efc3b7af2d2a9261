using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Primitives;

namespace Coordination.Recipes;

/// <summary>The state of one options instance that <c>AddLiveOptions</c> registered.</summary>
internal interface ILiveOptions
{
    /// <summary>The name of the options type, followed by the name of the instance if it has one.</summary>
    string Name { get; }

    /// <summary>The paths of the sections that the instance is bound to.</summary>
    IEnumerable<string> Sections { get; }

    /// <summary>Binds the current configuration, if it has changed.</summary>
    /// <returns>Why it is invalid, or null if it is valid.</returns>
    Exception? Check();

    /// <summary>Like <see cref="Check"/>, but returns a reason that contains no configuration value.</summary>
    string? Rejection();
}

/// <summary>The name and section that one call of <c>AddLiveOptions</c> registered.</summary>
internal sealed record LiveOptionsBinding(Type Type, string Name, string Section);

/// <summary>Creates options through <see cref="LiveOptions{TOptions}"/> if <c>AddLiveOptions</c> registered their name.</summary>
internal sealed class LiveOptionsFactory<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicParameterlessConstructor)] TOptions>
    : ConsistentOptionsFactory<TOptions>
    where TOptions : class
{
    public LiveOptionsFactory(
        IEnumerable<LiveOptionsBinding> bindings,
        IEnumerable<IConfigureOptions<TOptions>> setups,
        IEnumerable<IPostConfigureOptions<TOptions>> postConfigures,
        IEnumerable<IValidateOptions<TOptions>> validations,
        IEnumerable<IOptionsChangeTokenSource<TOptions>> sources,
        OptionsChecks checks,
        ILogger logger)
        : base(setups, postConfigures, validations, checks)
    {
        string[] messages = [.. FixedMessages];
        Instances = bindings.Where(static binding => binding.Type == typeof(TOptions))
            .GroupBy(static binding => binding.Name, static binding => binding.Section, StringComparer.Ordinal)
            .ToDictionary(
                static named => named.Key,
                named => new LiveOptions<TOptions>(named.Key, base.Create, sources, messages, logger) { Sections = named },
                StringComparer.Ordinal);
    }

    public Dictionary<string, LiveOptions<TOptions>> Instances { get; }

    public override TOptions Create(string name) => Instances.TryGetValue(name, out LiveOptions<TOptions>? live) ? live.Get() : base.Create(name);
}

/// <summary>Binds one named options instance after each configuration change, and keeps the last valid result.</summary>
internal sealed class LiveOptions<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicParameterlessConstructor)] TOptions>(
    string name,
    Func<string, TOptions> create,
    IEnumerable<IOptionsChangeTokenSource<TOptions>> sources,
    string[] fixedMessages,
    ILogger logger) : ILiveOptions
    where TOptions : class
{
    private readonly IOptionsChangeTokenSource<TOptions>[] _sources = [.. sources.Where(source => (source.Name ?? Options.DefaultName) == name)];
    private readonly Lock _gate = new();
    private IChangeToken[] _tokens = [];
    private TOptions? _lastValid;
    private Exception? _error;

    public string Name => name.Length == 0 ? typeof(TOptions).Name : $"{typeof(TOptions).Name} '{name}'";

    public required IEnumerable<string> Sections { get; init; }

    public TOptions Get()
    {
        lock (_gate)
        {
            Check();

            // There are no valid options to fall back on, so bind again to throw the binding or validation error to the caller.
            return _lastValid ??= create(name);
        }
    }

    public Exception? Check()
    {
        lock (_gate)
        {
            if (_tokens.Length > 0 && !Array.Exists(_tokens, static token => token.HasChanged))
                return _error;

            // Get the change tokens before binding, so that a change during binding causes the options to be bound again.
            _tokens = [.. _sources.Select(static source => source.GetChangeToken())];
            try
            {
                _lastValid = create(name);
                _error = null;
            }
            catch (Exception thrown)
            {
                Exception e = ConfigurationRejection.WithoutValue(thrown);
                if (_lastValid is not null && e.Message != _error?.Message)
                    ConfigurationLog.LogInvalidOptions(logger, Name, e.Message, e);
                _error = e;
            }

            return _error;
        }
    }

    public string? Rejection() => Check() is { } error ? ConfigurationRejection.OfOptions(Name, error, fixedMessages) : null;
}
