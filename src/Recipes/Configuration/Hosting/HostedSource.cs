using System.Collections.Concurrent;
using System.Runtime.ExceptionServices;
using Coordination.Client;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Recipes;

/// <summary>A source that uses the host's client, from <c>AddConfiguration</c> until the host connects it.</summary>
/// <remarks>It outlasts the source's providers, which are rebuilt whenever a source is inserted or removed.</remarks>
internal sealed class HostedSource(CoordinationConfigurationSource source, object? clientKey)
{
    private readonly bool _isUnderTestHost = TestHost.IsCalling();
    private ImmediateLoad? _immediate;
    private TimeoutException? _unanswered;

    public CoordinationConfigurationSource Source => source;

    public object? ClientKey => clientKey;

    /// <summary>Null until the host is built. The source cannot load before then.</summary>
    public StartPolicy? Policy { get; private set; }

    /// <summary>The values of a load before <c>Build()</c>, until the host loads them itself.</summary>
    public ConfigurationValues EarlyValues => _immediate?.Values ?? ConfigurationValues.Empty;

    public EarlyReads? Reads { get; private set; }

    /// <summary>Null once the application can read the stored values.</summary>
    public EarlyAssignments? Assignments { get; private set; }

    /// <summary>The undisposed providers. <c>IConfigurationRoot.Providers</c> omits a provider that is wrapped in another.</summary>
    public ConcurrentDictionary<CoordinationConfigurationProvider, object?> Providers { get; } = new();

    /// <summary>Adds the source, and watches the application's use of the configuration until the host is built.</summary>
    public void AddTo(IServiceCollection services, IConfigurationManager configuration, IHostEnvironment host)
    {
        source.Hosted = this;
        configuration.Add(source);
        Lazy<ConfigurationValues?> load = new(LoadEarly);
        ImmediateLoad.IsApplication.Value = true;
        (Reads, Assignments) = (new(configuration, load), new(configuration));
        if (source.LoadImmediately)
            _ = load.Value;
        services.MarkRegistered<HostedSource>().AddSingleton(this);

        // A developer's application and a test often register their server after the first read.
        ConfigurationValues? LoadEarly()
        {
            if (source.LoadImmediately || !(host.IsDevelopment() || _isUnderTestHost))
                _immediate = ImmediateLoad.Run(services, configuration, source, PolicyIn);
            ShowEarlyValues();
            return _immediate?.Values;
        }
    }

    public void StopWatching()
    {
        Assignments = null;
        Reads?.Stop();
    }

    /// <summary>Removes the values that were loaded early, because they can come from a server that has been replaced since.</summary>
    /// <returns>That load, or null.</returns>
    public ImmediateLoad? TakeEarlyLoad()
    {
        (ImmediateLoad? early, _immediate) = (_immediate, null);
        ShowEarlyValues();
        return early;
    }

    /// <returns>Whether a deployed application has read values that were loaded with other connection settings.</returns>
    public bool Connect(IServiceProvider services, ImmediateLoad? early)
    {
        Policy = PolicyIn(services);
        Policy.Server?.EnsureStarted();
        if (early is null || Policy is { AcceptsLocalSettings: true, Offline: not null })
            return false;
        if (Policy.Connection?.Matches(early.Connection) != true)
            return Policy.IsDeployed;
        if (early.Error is { } error)
            ExceptionDispatchInfo.Throw(error);
        _unanswered = early.Unanswered;
        return false;
    }

    /// <summary>Returns the timeout of an early load that has waited for the same servers, once.</summary>
    public TimeoutException? TakeUnanswered() => Interlocked.Exchange(ref _unanswered, null);

    private StartPolicy PolicyIn(IServiceProvider services) => StartPolicy.OfHost(services, source, clientKey, _isUnderTestHost);

    private void ShowEarlyValues()
    {
        foreach (CoordinationConfigurationProvider provider in Providers.Keys)
            provider.Values = EarlyValues;
    }
}
