using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes;

/// <summary>The <see cref="IOptions{TOptions}"/> of live options, whose value is the current one.</summary>
internal sealed class CurrentOptions<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicParameterlessConstructor)] TOptions>(
    IOptionsMonitor<TOptions> monitor, LiveOptions? live) : IOptions<TOptions>
    where TOptions : class
{
    /// <summary>The monitor triggers each new binding, but throws if it is read during one, for example by a logger.</summary>
    public TOptions Value => (TOptions?)live?.Guard.Valid ?? monitor.CurrentValue;

    /// <summary>Replaces only the standard implementation, so that the application's own stays in use.</summary>
    public static void AddTo(IServiceCollection services) => services.TryAddSingleton(s =>
    {
        var replaced = (IOptions<TOptions>)DotNetInternals.CreateIOptions(services, s, typeof(TOptions));
        LiveOptions? live = (s.GetRequiredService<IOptionsFactory<TOptions>>() as LiveOptionsFactory<TOptions>)?.Instances[Options.DefaultName];
        return replaced.GetType().Assembly == typeof(Options).Assembly ? new CurrentOptions<TOptions>(s.GetRequiredService<IOptionsMonitor<TOptions>>(), live) : replaced;
    });
}
