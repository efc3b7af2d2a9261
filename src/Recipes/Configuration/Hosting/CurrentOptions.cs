using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes;

/// <summary>A service that .NET 11's startup validation must not see, because it requires its own implementation.</summary>
internal interface IReplacedService
{
    /// <summary>What the application would have without this library.</summary>
    object ForStartup { get; }
}

/// <summary>The <see cref="IOptions{TOptions}"/> of live options, whose value is the current one.</summary>
internal sealed class CurrentOptions<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicParameterlessConstructor)] TOptions>(
    IOptionsMonitor<TOptions> monitor, LiveOptions? live, object standard) : IOptions<TOptions>, IReplacedService
    where TOptions : class
{
    public object ForStartup => standard;

    /// <summary>The monitor triggers each new binding, but throws if it is read during one, for example by a logger.</summary>
    public TOptions Value => (TOptions?)live?.Valid ?? monitor.CurrentValue;

    /// <summary>Replaces only the standard implementation, so that the application's own stays in use.</summary>
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = "Options are classes, which share their generic code.")]
    [UnconditionalSuppressMessage("Trimming", "IL2055", Justification = "The container would construct the same type.")]
    public static void AddTo(IServiceCollection services) => services.TryAddSingleton(s =>
    {
        Type open = services.Last(static service => service.ServiceType == typeof(IOptions<>) && !service.IsKeyedService).ImplementationType!;
        var replaced = (IOptions<TOptions>)ActivatorUtilities.CreateInstance(s, open.MakeGenericType(typeof(TOptions)));
        LiveOptions? live = (s.GetRequiredService<IOptionsFactory<TOptions>>() as LiveOptionsFactory<TOptions>)?.Instances[Options.DefaultName];
        return open.Assembly == typeof(Options).Assembly
            ? new CurrentOptions<TOptions>(s.GetRequiredService<IOptionsMonitor<TOptions>>(), live, replaced)
            : replaced;
    });
}
