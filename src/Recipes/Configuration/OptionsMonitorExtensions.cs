using System.Diagnostics.CodeAnalysis;
using System.Reactive.Disposables;
using System.Reactive.Linq;
using System.Runtime.CompilerServices;
using Coordination.Client;
using Coordination.Recipes;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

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
    /// Changes are compared by value and delivered on the thread pool. A subscription ends when you dispose it or when its subscriber
    /// throws while handling a change. Other subscribers are not affected. For live options, the rollout status then has a warning.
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
    /// <param name="logger">The logger for exceptions thrown by subscribers, or <see langword="null"/> to not log them.</param>
    /// <returns>The sequence of option values. A new value that fails validation is skipped.</returns>
    public static IObservable<TOptions> Observe<[DynamicallyAccessedMembers(Members)] TOptions>(
        this IOptionsMonitor<TOptions> monitor, string? name = null, IEqualityComparer<TOptions>? comparer = null, ILogger? logger = null)
    {
        ArgumentNullException.ThrowIfNull(monitor);
        name ??= Options.DefaultName;
        IObservable<TOptions> values = Observable.Create<TOptions>(
            observer => Follow(monitor, name, observer, new ShieldedLogger(logger ?? NullLogger.Instance)));
        if (comparer is not null)
            return values.DistinctUntilChanged(comparer);

        // The same instance is never a change, even if its state cannot be compared.
        Type? onlyKnownType = RuntimeFeature.IsDynamicCodeSupported ? null : typeof(TOptions);
        return values
            .DistinctUntilChanged(static options => (object?)options, ReferenceEqualityComparer.Instance)
            .DistinctUntilChanged(options => new OptionsState(options, onlyKnownType), OptionsState.Comparer);
    }

    /// <summary>
    /// Forwards the monitor's changes on the thread pool. The monitor calls its listeners one after another on the reloading thread, so a
    /// subscriber that ran there would block the reload.
    /// </summary>
    private static CompositeDisposable Follow<[DynamicallyAccessedMembers(Members)] TOptions>(
        IOptionsMonitor<TOptions> monitor, string name, IObserver<TOptions> observer, ILogger logger)
    {
        Lock gate = new();
        OptionsGuard? guard = null;
        LatestValue<TOptions> values = new(error =>
        {
            logger.SubscriberThrew(error);
            guard?.OnSubscriberThrew();
        });
        IDisposable changes = monitor.OnChange(Publish) ?? Disposable.Empty;
        try
        {
            TOptions present;
            lock (gate)
                values.Publish(present = monitor.Get(name));
            guard = LiveOptions.GuardOf(present);

            // Deliver the first value directly, so that an exception reaches the caller of Subscribe. The subscription below delivers that
            // value again, and DistinctUntilChanged in Observe drops the duplicate.
            observer.OnNext(present);
            return [changes, values.Subscribe(observer)];
        }
        catch
        {
            changes.Dispose();
            throw;
        }

        void Publish(TOptions value, string? changed)
        {
            if (!string.Equals(changed ?? Options.DefaultName, name, StringComparison.Ordinal))
                return;
            lock (gate)
                values.Publish(value);
        }
    }
}
