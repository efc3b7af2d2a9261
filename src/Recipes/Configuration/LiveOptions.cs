using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Primitives;

namespace Coordination.Recipes;

/// <summary>An options instance that <c>AddLiveOptions</c> registered.</summary>
internal sealed record LiveOptionsBinding(Type Type, string Name, Func<IServiceProvider, LiveOptions> Resolve);

/// <summary>Guards one options type even if the application has its own factory, and shares the objects of its live instances.</summary>
internal sealed class LiveOptionsFactory<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicParameterlessConstructor)] TOptions>
    : ConsistentOptionsFactory<TOptions>
    where TOptions : class
{
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = "Options are classes, which share their generic code.")]
    [UnconditionalSuppressMessage("Trimming", "IL2055", Justification = "The container would construct the same type.")]
    private LiveOptionsFactory(IServiceProvider s, OptionsGuards guards, ServiceDescriptor own)
        : base(s.GetServices<IConfigureOptions<TOptions>>(), s.GetServices<IPostConfigureOptions<TOptions>>(), s.GetServices<IValidateOptions<TOptions>>(), guards)
    {
        if (own.ImplementationType is not { } type)
            Inner = own.ImplementationInstance ?? own.ImplementationFactory!(s);
        else if (type != typeof(ConsistentOptionsFactory<>))
            Inner = ActivatorUtilities.CreateInstance(s, type.IsGenericTypeDefinition ? type.MakeGenericType(typeof(TOptions)) : type);

        foreach ((_, string name, _) in s.GetAllIfMarked<LiveOptionsBinding>().Where(static binding => binding.Type == typeof(TOptions)))
        {
            IOptionsChangeTokenSource<TOptions>[] sources = [.. s.GetServices<IOptionsChangeTokenSource<TOptions>>().Where(source => (source.Name ?? "") == name)];
            Instances[name] = new(guards.Of(typeof(TOptions), name), this, name, sources.Select(static source => source.GetChangeToken()));
            Instances[name].Guard.IsLive = true;
        }
    }

    public Dictionary<string, LiveOptions> Instances { get; } = new(StringComparer.Ordinal);

    public static void AddTo(IServiceCollection services)
    {
        if (Last(typeof(LiveOptionsFactory<TOptions>)) is not null)
            return;

        ServiceDescriptor? own = Last(typeof(IOptionsFactory<TOptions>));
        services.AddSingleton(s => new LiveOptionsFactory<TOptions>(s, s.GetRequiredService<OptionsGuards>(), own ?? Last(typeof(IOptionsFactory<>))!));
        services.AddSingleton<IOptionsFactory<TOptions>>(static s => s.GetRequiredService<LiveOptionsFactory<TOptions>>());

        ServiceDescriptor? Last(Type type) => services.LastOrDefault(service => service.ServiceType == type && !service.IsKeyedService);
    }

    public override TOptions Create(string name) => Instances.TryGetValue(name, out LiveOptions? live) ? (TOptions)live.Get() : base.Create(name);
}

/// <summary>Caches the object of a guard until the configuration changes.</summary>
/// <param name="currentTokens">Yields the current change tokens whenever it is enumerated.</param>
internal sealed class LiveOptions(OptionsGuard guard, IOptionsSetup setup, string name, IEnumerable<IChangeToken> currentTokens)
{
    private static readonly ConditionalWeakTable<object, Origin> Origins = [];

    private readonly Lock _gate = new();
    private IChangeToken[] _tokens = [];
    private volatile object? _valid;
    private IChangeToken[] _storedTokens = [];
    private PinnedValues _stored = [];
    private int _otherReloads;

    public OptionsGuard Guard => guard;

    /// <summary>The last valid object. Reading it runs no setup code and takes no lock.</summary>
    public object? Valid => _valid;

    /// <summary>Finds the guard of a live options object for code that has only a monitor. Returns null for any other object.</summary>
    public static OptionsGuard? GuardOf(object? options) => OriginOf(options)?.Guard;

    /// <summary>Finds the run that created a live options object. Returns null for any other object.</summary>
    public static OptionsAttempt? RunOf(object? options) => OriginOf(options)?.Run;

    /// <summary>Counts the reloads before a live options object that came from another source, or changed a key that is read directly.</summary>
    public static int OtherReloadsBefore(object? options) => OriginOf(options)?.OtherReloads ?? 0;

    public static void RecordOrigin(object options, OptionsGuard owner, OptionsAttempt? run, int otherReloads = 0) =>
        Origins.AddOrUpdate(options, new(owner, run, otherReloads));

    public object Get()
    {
        lock (_gate)
        {
            if (_valid is not null && !Array.Exists(_tokens, static token => token.HasChanged))
                return _valid;

            // Get the change tokens before binding, so that a change during binding causes the options to be bound again.
            _tokens = [.. currentTokens];
            if (_valid is not null && !Array.Exists(_storedTokens, static token => token.HasChanged))
                _otherReloads++;
            OptionsAttempt attempt = OptionsAttempt.Run(setup, name);
            if (_stored.Any(old => !old.Key.DirectReads.Agree(old.Value, attempt.Values.Of(old.Key))))
                _otherReloads++;
            _stored = attempt.Values;
            _storedTokens = [.. attempt.Values.Keys.Select(static provider => provider.GetReloadToken())];
            object valid = guard.Resolve(setup, attempt, _valid);
            RecordOrigin(valid, guard, guard.Successes.FirstOrDefault(), _otherReloads);
            _valid = valid;
            return valid;
        }
    }

    /// <summary>Binds the current configuration if it has changed, and returns why there is no valid object, or null.</summary>
    public InvalidOperationException? Refresh()
    {
        try
        {
            Get();
            return null;
        }
        catch (Exception thrown)
        {
            Exception error = DotNetInternals.ConversionError(thrown) ?? thrown;
            return new(OneLine($"The configuration for {guard.Label} is invalid: {error.Message}"), error);
        }
    }

    private static Origin? OriginOf(object? options) => options is not null && Origins.TryGetValue(options, out Origin? found) ? found : null;

    private sealed record Origin(OptionsGuard Guard, OptionsAttempt? Run, int OtherReloads);
}
