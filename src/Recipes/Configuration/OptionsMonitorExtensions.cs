using System.Diagnostics.CodeAnalysis;
using System.Reactive;
using System.Reactive.Disposables;
using System.Reactive.Linq;
using System.Reactive.Subjects;
using System.Runtime.CompilerServices;
using Coordination.Client;
using Coordination.Recipes;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Microsoft.Extensions.Options;

/// <summary>Provides extension methods that expose options as an observable sequence.</summary>
public static partial class CoordinationOptionsMonitorExtensions
{
    // The trimmer must keep the constructor, which creates the options, and the properties, which the comparison reads.
    private const DynamicallyAccessedMemberTypes Members =
        DynamicallyAccessedMemberTypes.PublicParameterlessConstructor | DynamicallyAccessedMemberTypes.PublicProperties;

    /// <summary>
    /// Observes options from any configuration source. A subscriber receives the current value when it subscribes, and then each value that
    /// differs from the previous one.
    /// </summary>
    /// <remarks>
    /// Changes are compared by value and delivered on the thread pool. If a subscriber throws, the exception is logged and it receives the next
    /// value. Behind an operator, Rx ends the subscription instead. For live options, the instance reports that until they get a new subscriber.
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
    /// <param name="logger">The logger for exceptions thrown by subscribers. Live options use the host's by default, and others none.</param>
    /// <returns>The sequence of option values. A new value that fails validation is skipped.</returns>
    public static IObservable<TOptions> Observe<[DynamicallyAccessedMembers(Members)] TOptions>(
        this IOptionsMonitor<TOptions> monitor, string? name = null, IEqualityComparer<TOptions>? comparer = null, ILogger? logger = null)
    {
        ArgumentNullException.ThrowIfNull(monitor);
        return new Changes<TOptions>(monitor, name ?? Options.DefaultName, comparer, logger);
    }

    [LoggerMessage(3220, LogLevel.Error, "A subscriber to {Options} threw an exception and may have missed a value. It will receive the next one.")]
    private static partial void LogSubscriberContinues(ILogger logger, string options, Exception exception);

    /// <summary>Forwards the monitor's changes on the thread pool, because a subscriber on the reloading thread would block the reload.</summary>
    /// <remarks>It implements the interface itself, because Rx's operators and base classes end the subscription of a subscriber that throws.</remarks>
    private sealed class Changes<[DynamicallyAccessedMembers(Members)] TOptions>(
        IOptionsMonitor<TOptions> monitor, string name, IEqualityComparer<TOptions>? comparer, ILogger? logger) : IObservable<TOptions>
    {
        public IDisposable Subscribe(IObserver<TOptions> observer)
        {
            Lock gate = new();
            OptionsGuard? guard = LiveOptions.GuardOf(monitor.Get(name));
            ILogger log = new ShieldedLogger(logger ?? guard?.Logger ?? NullLogger.Instance);
            LatestValue<TOptions> values = new(OnLost);
            CompositeDisposable subscription = [monitor.OnChange(Publish) ?? Disposable.Empty];
            try
            {
                TOptions present;
                lock (gate)
                    values.Publish(present = monitor.Get(name));
                guard?.OnSubscriber(isLost: false);

                // Prepend delivers the first value on this thread, even if a change is already in flight.
                subscription.Add(Distinct(values.Prepend(present)).Subscribe(Deliver, observer.OnError));
                return subscription;
            }
            catch
            {
                subscription.Dispose();
                throw;
            }

            void Publish(TOptions value, string? changed)
            {
                if (!string.Equals(changed ?? Options.DefaultName, name, StringComparison.Ordinal))
                    return;
                lock (gate)
                    values.Publish(value);
            }

            void Deliver(TOptions value)
            {
                try
                {
                    observer.OnNext(value);
                }
                catch (Exception e)
                {
                    // Rx's other observers are operators, which have ended. A subject that shares the subscription ends it with its last subscriber.
                    bool isOperator = observer is not AnonymousObserver<TOptions> && observer.GetType().Assembly == typeof(Observable).Assembly;
                    if (observer is ISubject<TOptions> ? subscription.IsDisposed : isOperator)
                        OnLost(e);
                    else
                        LogSubscriberContinues(log, typeof(TOptions).Name, e);
                }
            }

            void OnLost(Exception error)
            {
                log.SubscriberThrew(error);
                guard?.OnSubscriber(isLost: true);
            }
        }

        /// <summary>The same instance is never a change, even if its state cannot be compared.</summary>
        private IObservable<TOptions> Distinct(IObservable<TOptions> values) => comparer is not null ? values.DistinctUntilChanged(comparer) : values
            .DistinctUntilChanged(static options => (object?)options, ReferenceEqualityComparer.Instance)
            .DistinctUntilChanged(
                static options => new OptionsState(options, RuntimeFeature.IsDynamicCodeSupported ? null : typeof(TOptions)), OptionsState.Comparer);
    }
}
