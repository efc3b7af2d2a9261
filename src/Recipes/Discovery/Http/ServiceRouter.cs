using System.Collections.Concurrent;
using System.Reactive.Linq;
using System.Runtime.CompilerServices;
using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>
/// Selects service instances for the requests of one named <see cref="HttpClient"/>. It keeps one picker for each combination of service,
/// endpoint name and schemes. The pickers outlive the HTTP handlers, which <c>IHttpClientFactory</c> replaces every few minutes.
/// </summary>
internal sealed class ServiceRouter(IServiceDirectory directory, ServicePickerOptions options, TimeProvider time, RecipeContext? context = null)
    : IDisposable
{
    /// <summary>How long a request waits for a service that has no instances. It covers a quick restart of the service.</summary>
    private static readonly TimeSpan InstanceWaitTimeout = TimeSpan.FromSeconds(5);

    /// <summary>How often to look for a registered service again while its requests go to an address from the configuration.</summary>
    private static readonly TimeSpan LookupInterval = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<(string Host, string Schemes), Task<NameLookup>> _names = new();
    private readonly ConcurrentDictionary<(string Host, string Schemes), bool> _awaited = new();
    private readonly ConditionalWeakTable<CandidateLoad, InstanceBreaker> _breakers = [];
    private readonly ConcurrentDictionary<(string Service, string Host, string Schemes), Lazy<ServicePicker>> _pickers = new();
    private bool _hasReportedInnerRetry;

    public bool UsesServiceNameAsHost => options.UseServiceNameAsHost;

    /// <summary>Picks an instance that supports the address. If there is none, waits briefly for one.</summary>
    /// <exception cref="HttpRequestException">No instance is available. If the cause is an outage, it is the inner exception.</exception>
    public async ValueTask<ServicePicker.Call> BeginCallAsync(
        LogicalAddress address, string? key, List<CandidateLoad>? avoided, CancellationToken cancellationToken)
    {
        (string Host, string Schemes) target = (address.Host, string.Join('+', address.Schemes));
        Task<NameLookup> lookup = _names.GetOrAdd(target, FindNameAsync);
        using var deadline = new CancellationTokenSource(InstanceWaitTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, deadline.Token);
        ServicePicker? picker = null;
        ConnectionUnavailableException? outage;
        string? starvation = null;
        try
        {
            (string service, _, outage) = await lookup.WaitAsync(either.Token);
            if (outage is null)
            {
                picker = PickerOf(service, address);
                return await picker.BeginCallAsync(key, avoided, either.Token);
            }
        }
        catch (ConnectionUnavailableException e)
        {
            outage = e;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            outage = picker?.IsCurrent == true ? null : new($"{TimeoutText.After(InstanceWaitTimeout)} waiting for a coordination server.");
            if (outage is not null && PoolStarvation.Describe(time) is { } cause)
                starvation = $"{TimeoutText.After(InstanceWaitTimeout)} looking up service '{address.Service}'. {cause}";
        }

        // The service may register with different casing, so make the next request look up its name again.
        _names.TryRemove(new(target, lookup));
        throw new HttpRequestException(HttpRequestError.NameResolutionError, OneLine(starvation ?? Describe(address, outage)), outage);
    }

    /// <summary>Returns whether an instance is already known. If not, the lookup continues in the background.</summary>
    public async ValueTask<bool> HasInstanceAsync(LogicalAddress address)
    {
        (string Host, string Schemes) target = (address.Host, string.Join('+', address.Schemes));
        Task<NameLookup> lookup = _names.GetOrAdd(target, FindNameAsync);
        if (!lookup.IsCompletedSuccessfully)
            return false;

        NameLookup found = await lookup;
        bool hasInstance = PickerOf(found.Name, address).HasCandidates;

        // Repeat the name lookup, because it failed or the service may since have registered under a name with different casing.
        if (found.Outage is not null || (!hasInstance && time.GetElapsedTime(found.At) >= LookupInterval))
            _names.TryUpdate(target, FindNameAsync(target), lookup);
        return hasInstance;
    }

    /// <summary>Returns whether an instance is registered, and waits briefly for the lookup. An outage delays only the first requests.</summary>
    public async ValueTask<bool> FindInstanceAsync(LogicalAddress address, CancellationToken cancellationToken)
    {
        if (await HasInstanceAsync(address))
            return true;

        (string Host, string Schemes) target = (address.Host, string.Join('+', address.Schemes));
        if (_awaited.ContainsKey(target) && !PickerOf(address.Service, address).IsCurrent)
            return false;

        using var deadline = new CancellationTokenSource(InstanceWaitTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, deadline.Token);
        bool hasInstance = false;
        try
        {
            NameLookup found = await _names.GetOrAdd(target, FindNameAsync).WaitAsync(either.Token);
            ServicePicker picker = PickerOf(found.Name, address);
            await picker.FirstResult.WaitAsync(either.Token);
            hasInstance = picker.HasCandidates;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            // No coordination server has answered.
        }

        _awaited[target] = true;
        return hasInstance;
    }

    public ServicePicker PickerOf(string service, LogicalAddress address) => _pickers.GetOrAdd(
        (service, address.Host, string.Join('+', address.Schemes)),
        _ => new(() => new(Observe(service, address), options, time, ProbeAsync, address.Fits, ServicePicker.LoopFor(context, service)))).Value;

    /// <summary>Returns the circuit breaker of a call's instance. The breaker lives as long as the instance is registered.</summary>
    public InstanceBreaker BreakerOf(ServicePicker.Call call) =>
        _breakers.GetValue(call.Load, load => new(load, options.ConfigureCircuitBreaker, time));

    /// <summary>Warns once that the client's retry handler runs after an instance has been picked.</summary>
    public void ReportInnerRetry(LogicalAddress address)
    {
        if (!Interlocked.Exchange(ref _hasReportedInnerRetry, true))
            context?.Logger.FailoverHeldUp(address.Service);
    }

    public void Dispose()
    {
        foreach (Lazy<ServicePicker> picker in _pickers.Values.Where(static picker => picker.IsValueCreated))
            picker.Value.Dispose();
    }

    private static string Describe(LogicalAddress address, ConnectionUnavailableException? outage) => outage is null
        ? $"{TimeoutText.After(InstanceWaitTimeout)} waiting for an instance of service '{address.Host}' with an "
            + $"{string.Join(" or ", address.Schemes)} port. Check that the service is registered (names are case-insensitive)."
        : $"Cannot look up service '{address.Service}' because no coordination server is reachable. {outage.Message}";

    private async Task ProbeAsync(CancellationToken cancellationToken) => await directory.GetServicesAsync(cancellationToken);

    private IObservable<ServiceSnapshot> Observe(string service, LogicalAddress address)
    {
        IObservable<ServiceSnapshot> snapshots = directory.Observe(service);
        if (address.Schemes.Length == 1)
            return snapshots;
        if (!options.AllowMixedSchemes)
            return snapshots.Select(address.WithOneScheme);

        bool wasMixed = false;
        return snapshots.Do(snapshot =>
        {
            Uri? plain = address.FindPlainBesideTls(snapshot);
            if (plain is not null && !wasMixed)
                context?.Logger.SchemesMixed(address.Host, plain.Authority);
            wasMixed = plain is not null;
        });
    }

    /// <summary>Looks up the registered casing of a service name, because the host of a URI is always lowercase.</summary>
    private async Task<NameLookup> FindNameAsync((string Host, string Schemes) target)
    {
        string host = new LogicalAddress(target.Host, []).Service;
        try
        {
            IReadOnlyList<string> names = await directory.GetServicesAsync();
            return new(Match(target.Host) ?? Match(host) ?? host, time.GetTimestamp());

            string? Match(string wanted) => names.Contains(wanted)
                ? wanted
                : names.FirstOrDefault(name => name.Equals(wanted, StringComparison.OrdinalIgnoreCase));
        }
        catch (ConnectionUnavailableException e)
        {
            _names.TryRemove(target, out _);
            return new(host, time.GetTimestamp(), e);
        }
        catch (Exception)
        {
            // A client can have permission to read a service but not to list all services. The result is cached, so it must not be
            // a failure, such as that of an open circuit breaker.
            return new(host, time.GetTimestamp());
        }
    }

    /// <summary>The result of a name lookup. An outage is stored instead of thrown, to avoid an unobserved task exception.</summary>
    private sealed record NameLookup(string Name, long At, ConnectionUnavailableException? Outage = null);
}
