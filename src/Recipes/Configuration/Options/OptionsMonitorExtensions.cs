using System.Diagnostics.CodeAnalysis;
using System.Reactive.Linq;
using System.Runtime.CompilerServices;
using Coordination.Recipes;
using Microsoft.Extensions.Logging;

namespace Microsoft.Extensions.Options;

/// <summary>Provides extension methods that expose options as an observable sequence.</summary>
public static class CoordinationOptionsMonitorExtensions
{
    // The trimmer must keep the constructor, which creates the options, and the properties, which the comparison reads.
    private const DynamicallyAccessedMemberTypes Members =
        DynamicallyAccessedMemberTypes.PublicParameterlessConstructor | DynamicallyAccessedMemberTypes.PublicProperties;

    /// <summary>
    /// Observes options from any configuration source. A subscriber receives the current value when it subscribes, and then each value that
    /// differs from the previous one.
    /// </summary>
    /// <remarks>
    /// Changes are compared by value and delivered on the thread pool. A subscriber's exception on the first value leaves <c>Subscribe</c>. A later
    /// one is logged, and the instance is degraded until the subscriber takes another value. Behind an operator, Rx ends the subscription
    /// in both cases, and the instance is degraded until the options get a new subscriber that stays.
    /// </remarks>
    /// <typeparam name="TOptions">The options type.</typeparam>
    /// <param name="monitor">The options monitor to observe.</param>
    /// <param name="name">The name of the options instance, or <see langword="null"/> for the default instance.</param>
    /// <param name="comparer">
    /// The comparer that detects changes. By default, the properties and fields of the options are compared,
    /// including the values under an <c>IConfigurationSection</c>. With Native AOT, nested objects are compared
    /// only by their own equality, so options that contain classes without value equality are emitted on every reload.
    /// The result of a <see cref="Lazy{T}"/> or a task is not compared. Plain options are emitted whenever setup code assigns a new one.
    /// </param>
    /// <param name="logger">The logger for exceptions thrown by subscribers. The default is that of a host with live configuration.</param>
    /// <returns>The sequence of option values. A new value that fails validation is skipped.</returns>
    public static IObservable<TOptions> Observe<[DynamicallyAccessedMembers(Members)] TOptions>(
        this IOptionsMonitor<TOptions> monitor, string? name = null, IEqualityComparer<TOptions>? comparer = null, ILogger? logger = null)
    {
        ArgumentNullException.ThrowIfNull(monitor);
        return new Changes<TOptions>(monitor, name ?? Options.DefaultName, comparer, logger);
    }

    /// <summary>It implements the interface itself, because Rx's operators and base classes end the subscription of a subscriber that throws.</summary>
    private sealed class Changes<[DynamicallyAccessedMembers(Members)] TOptions>(
        IOptionsMonitor<TOptions> monitor, string name, IEqualityComparer<TOptions>? comparer, ILogger? logger) : IObservable<TOptions>
    {
        public IDisposable Subscribe(IObserver<TOptions> observer)
        {
            var subscription = new OptionsSubscription<TOptions>(observer, logger);
            try
            {
                subscription.Start(() => monitor.Get(name), OnChange, Distinct);
                return subscription;
            }
            catch
            {
                subscription.Dispose();
                throw;
            }
        }

        private IDisposable? OnChange(Action<TOptions> publish) => monitor.OnChange((value, changed) =>
        {
            if (string.Equals(changed ?? Options.DefaultName, name, StringComparison.Ordinal))
                publish(value);
        });

        /// <summary>The same instance is never a change, even if its state cannot be compared.</summary>
        private IObservable<TOptions> Distinct(IObservable<TOptions> values) => comparer is not null ? values.DistinctUntilChanged(comparer) : values
            .DistinctUntilChanged(static options => (object?)options, ReferenceEqualityComparer.Instance)
            .DistinctUntilChanged(
                static options => new OptionsState(options, RuntimeFeature.IsDynamicCodeSupported ? null : typeof(TOptions)), OptionsState.Comparer);
    }
}
