using System.Diagnostics.CodeAnalysis;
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
            Instances[name] = new((LiveOptionsGuard)guards.Of(typeof(TOptions), name), this, sources.Select(static source => source.GetChangeToken()));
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

/// <summary>A guard with the setup code and the change tokens of its options.</summary>
internal sealed class LiveOptions(LiveOptionsGuard guard, IOptionsSetup setup, IEnumerable<IChangeToken> currentTokens)
{
    public LiveOptionsGuard Guard => guard;

    public object Get() => guard.Get(setup, currentTokens);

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
}
