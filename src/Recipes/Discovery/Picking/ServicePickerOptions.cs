using Polly.CircuitBreaker;

namespace Coordination.Recipes;

/// <summary>Specifies how a picker selects a service instance.</summary>
public enum PickStrategy
{
    /// <summary>Selects each instance in turn.</summary>
    RoundRobin,

    /// <summary>Selects an instance at random, with equal probability.</summary>
    Random,

    /// <summary>Selects the same instance for as long as it is available.</summary>
    Sticky,

    /// <summary>
    /// Selects the instance with the fewest in-flight calls (see <see cref="IServicePicker.BeginCall"/>). Ties are resolved by round robin.
    /// </summary>
    LeastOutstanding,

    /// <summary>Selects instances in turn, in proportion to their <see cref="ServicePickerOptions.Weight"/>.</summary>
    Weighted,

    /// <summary>Selects the same instance for the same key in every process, or a random instance if there is no key.</summary>
    /// <remarks>
    /// When an instance is added or removed, only the keys of that instance move. If an instance has more than its share of in-flight
    /// calls, further calls go to another instance (see <see cref="ServicePickerOptions.LoadBound"/>).
    /// </remarks>
    ConsistentHash,
}

/// <summary>Provides options for a service picker.</summary>
/// <remarks>
/// The options for an <see cref="HttpClient"/> are named after that client, for example
/// <c>services.Configure&lt;ServicePickerOptions&gt;("orders", section)</c>.
/// </remarks>
public sealed class ServicePickerOptions : BindableOptions
{
    /// <summary>Gets or sets the selection strategy. The default is <see cref="PickStrategy.RoundRobin"/>.</summary>
    public PickStrategy Strategy { get; set; }

    /// <summary>
    /// Gets or sets a function that returns the weight of an instance for <see cref="PickStrategy.Weighted"/>. An instance with weight 0 is
    /// skipped unless all instances have weight 0.
    /// </summary>
    /// <remarks>
    /// If <see langword="null"/>, the weight is the <c>weight</c> property of the payload, or of the payload's <c>metadata</c> as written
    /// by Spring Cloud. If neither exists, the weight is 1.
    /// </remarks>
    public Func<ServiceInstance, int>? Weight { get; set; }

    /// <summary>
    /// Gets or sets the maximum number of in-flight calls per instance, as a multiple of the average, before
    /// <see cref="PickStrategy.ConsistentHash"/> selects the next instance. Must be greater than 1. The default is 1.25.
    /// </summary>
    public double LoadBound { get; set; } = 1.25;

    /// <summary>
    /// Gets or sets how long an instance is skipped after <see cref="IServiceCall.ReportFailure"/>. The default is 10 seconds.
    /// </summary>
    /// <remarks>If all instances have failed, none is skipped: a picker that knows an instance always returns one.</remarks>
    public TimeSpan DownTime { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Gets or sets a delegate that configures the per-instance Polly circuit breaker, which an <see cref="HttpClient"/> uses to avoid
    /// instances that are reachable but failing.
    /// </summary>
    /// <remarks>
    /// By default, the circuit opens when 10% of at least 100 requests fail within 30 seconds. The instance is then skipped for 5 seconds,
    /// and is used again after one trial request succeeds. Failures are 5xx, 408 and 429 responses, broken connections and timeouts,
    /// including a request that the caller cancels after at least 1 second without a response. The breaker never rejects a request: if all
    /// instances are failing, they all continue to be called. The delegate runs once to validate the settings and once for each instance.
    /// Pickers that you use directly have no circuit breaker.
    /// </remarks>
    public Action<CircuitBreakerStrategyOptions<HttpResponseMessage>>? ConfigureCircuitBreaker { get; set; }

    /// <summary>
    /// Gets or sets a value that indicates whether an <see cref="HttpClient"/> with an <c>https+http</c> address also calls instances
    /// without TLS while others have it. The default is <see langword="false"/>, which uses only the first scheme that any instance
    /// supports. With <see langword="true"/>, a warning is logged when both are used.
    /// </summary>
    public bool AllowMixedSchemes { get; set; }

    /// <summary>
    /// Gets or sets a value that indicates whether an <see cref="HttpClient"/> sends the service's name as the <c>Host</c> header. TLS
    /// certificates must then name the service instead of the instance's address. The default is <see langword="false"/>.
    /// </summary>
    public bool UseServiceNameAsHost { get; set; }

    internal static ServicePickerOptions Checked(ServicePickerOptions options) =>
        options.Violation() is { } violation ? throw new ArgumentOutOfRangeException(nameof(options), OneLine(violation)) : options;

    internal string? Violation()
    {
        if (double.IsNaN(LoadBound) || LoadBound <= 1)
            return $"{nameof(LoadBound)} must be greater than 1.";
        return DownTime < TimeSpan.Zero ? $"{nameof(DownTime)} must not be negative." : null;
    }
}
