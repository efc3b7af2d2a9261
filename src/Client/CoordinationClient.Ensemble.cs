using System.Reactive.Linq;
using System.Runtime.CompilerServices;
using System.Text;
using Coordination.Protocol;

namespace Coordination.Client;

/// <content>Connecting to the ensemble, and operations on the ensemble configuration. These operations ignore the chroot.</content>
public sealed partial class CoordinationClient
{
    private static readonly ZnodePath ConfigPath = "/zookeeper/config";

    /// <inheritdoc/>
    public TimeSpan OperationTimeout => _options.OperationTimeout;

    /// <inheritdoc/>
    public string? ConnectionProblem => State is SessionState.Connected or SessionState.ConnectedReadOnly ? null : Attempts;

    /// <inheritdoc/>
    public async ValueTask<QuorumConfiguration?> GetConfigAsync(CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        Znode? read = await CallAsync(static (parts, path, token) => parts.RootOperations.TryGetAsync(path, token), ConfigPath, cancellationToken);
        return Read(read?.Data);
    }

    /// <inheritdoc/>
    public ValueTask<EnsembleStatus> GetEnsembleStatusAsync(EnsembleStatusOptions? options = null, CancellationToken cancellationToken = default) =>
        CallAsync(static (_, call, token) => call.Probe.RunAsync(call.Options, token), (Probe: _probe, Options: options ?? new()), cancellationToken);

    /// <inheritdoc/>
    public async ValueTask<QuorumConfiguration> ReconfigureAsync(Reconfiguration change, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(change);
        ReconfigRequest request = change.ToRequest();
        await LeaveContext.Now();
        byte[]? text = await CallAsync(
            static (parts, request, token) => parts.RootOperations.ReconfigureAsync(request, ConfigPath, token), request, cancellationToken);
        return Read(text) ?? throw new CoordinationException(
            ErrorCode.MarshallingError,
            "The server accepted the change but did not return the new configuration. Call GetConfigAsync to read it.",
            ConfigPath);
    }

    /// <inheritdoc/>
    public IObservable<QuorumConfiguration> ObserveConfig() =>
        ConfigViews()
            .Select(static view => Read(view.Current?.Data))
            .Where(static configuration => configuration is not null)
            .Select(static configuration => configuration!)
            .DistinctUntilChanged(static configuration => configuration.ToString());

    /// <inheritdoc/>
    public async IAsyncEnumerable<QuorumConfiguration> WatchConfigAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        string? last = null;
        await foreach (ZnodeView view in new PulledStream<ZnodeView>(ConfigViews(), cancellationToken))
        {
            if (Read(view.Current?.Data) is not { } configuration || configuration.ToString() == last)
                continue;

            last = configuration.ToString();
            yield return configuration;
        }
    }

    // While the configuration cannot be read, the client keeps its current server list.
    internal void FollowEnsemble() => _ = Observable
        .Using(() => new BackgroundLoop(this, Time.Pauses, $"Watching {ConfigPath}", _log.EnsembleNotFollowed), loop => loop.Retry(ObserveConfig()))
        .Subscribe(
            configuration =>
            {
                if (EnsembleServers.Of(configuration, tls: _loop.Tls is not null) is { } servers)
                    _loop.Follow(servers);
                else
                    _log.EnsembleLacksPorts(_loop.Tls is null ? "client port" : "TLS port");
            },
            static _ => { });

    private WatchStream<ZnodeView> ConfigViews() =>
        new(observer => SubscribeWhenOpen(observer, static parts => parts.RootEngine, static (engine, to) => engine.Subscribe(ConfigPath, to)));

    private static QuorumConfiguration? Read(ReadOnlyMemory<byte>? data)
    {
        if (data is not { Length: > 0 } text)
            return null;

        try
        {
            return QuorumConfiguration.Parse(Encoding.UTF8.GetString(text.Span));
        }
        catch (QuorumConfigurationException e)
        {
            throw new CoordinationException(
                ErrorCode.MarshallingError, $"Cannot parse the ensemble configuration: {e.Message}", ConfigPath, e);
        }
    }
}
