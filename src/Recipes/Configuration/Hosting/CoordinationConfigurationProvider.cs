using System.Runtime.CompilerServices;
using Coordination.Client;
using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>What the first load showed about a source's root.</summary>
internal enum FirstLoad
{
    Inconclusive,
    MissingRoot,
    ExistingRoot,
}

/// <summary>Starts a source as its policy says, and passes each change on: to the host's verdict, the fallback file and the report.</summary>
internal sealed class CoordinationConfigurationProvider : StoredProvider
{
    /// <summary>The latest provider of each source. A builder builds all its sources before it loads one.</summary>
    private static readonly ConditionalWeakTable<IConfigurationSource, StoredProvider> Latest = [];

    private readonly StartPolicy? _policy;
    private readonly ReportBuilder _reports;
    private volatile StatusReporter? _reporter;
    private volatile Func<InstanceReport?>? _describe;

    /// <param name="policy">Null if the host decides it.</param>
    public CoordinationConfigurationProvider(CoordinationConfigurationSource source, StartPolicy? policy, IConfigurationRoot? owner = null)
        : base(source.ToSettings(), owner)
    {
        (Source, _policy, _reports) = (source, policy, new(this));
        Values = Hosted?.EarlyValues ?? Values;
        Hosted?.Providers[this] = null;
        Latest.AddOrUpdate(source, this);
    }

    public CoordinationConfigurationSource Source { get; }

    public HostedSource? Hosted => _policy is null ? Source.Hosted : null;

    public FirstLoad FirstLoad { get; private set; }

    private StartPolicy Policy => _policy ?? Hosted!.Policy!;

    public override bool TryGet(string key, out string? value)
    {
        Hosted?.Reads?.RecordKey(key);
        Hosted?.Assignments?.RecordRead(key);
        return base.TryGet(key, out value);
    }

    public override void Set(string key, string? value)
    {
        if (Hosted?.Assignments?.IsDefault(key, value) == true)
            Hosted.Reads?.RecordDefault(key);
        else
            base.Set(key, value);
    }

    public override IEnumerable<string> GetChildKeys(IEnumerable<string> earlierKeys, string? parentPath)
    {
        Hosted?.Reads?.RecordSection(parentPath);
        Hosted?.Assignments?.ForgetRead();
        return base.GetChildKeys(earlierKeys, parentPath);
    }

    /// <summary>Loads the current values. Blocks for at most the connect timeout.</summary>
    public override void Load()
    {
        if (Hosted is { Policy: null } || (State.HasStarted && IsInChange))
            return;

        Earlier.Copies?.Load(static source => Latest.TryGetValue(source, out StoredProvider? provider) ? provider : null);
        if (!State.HasStarted)
            Start();
        else if (!Loader!.Load(Source.ConnectTimeout))
            Fail(TimeoutAfter(Source.ConnectTimeout));
        Source.Host?.Adopt(this);
    }

    public override void Dispose()
    {
        Hosted?.Providers.TryRemove(this, out _);
        _reporter?.Dispose();
        base.Dispose();
    }

    public override string ToString() => $"{nameof(CoordinationConfigurationProvider)} for {Settings.Root}";

    /// <summary>Starts publishing whether this instance applied the configuration, unless that has already started or is disabled.</summary>
    public void StartReporting(string application)
    {
        if (_reporter is not null || !Source.ReportStatus || Policy is not { MayWrite: true, Client: { } client })
            return;

        var reporter = new StatusReporter(client, Settings, Log, () => _describe?.Invoke() is { } report ? report with { Application = application } : null);
        if (Interlocked.CompareExchange(ref _reporter, reporter, null) is null)
            reporter.Start(Source.ConnectTimeout);
    }

    /// <summary>Saves the values that a disposed host has approved, or warns that the fallback file lacks them.</summary>
    /// <param name="unvalidated">The options that the file still waits for.</param>
    public void FinishFallbackFile(string[] unvalidated)
    {
        if (Policy is not { MayWrite: true, Fallback: var (path, _) } || State is not { ToSave: { } unsaved } state)
            return;

        if (unvalidated.Length == 0)
            Review();
        else if ((state.Saved ?? FileValues ?? ConfigurationValues.Empty).KeysThatDiffer(unsaved).Any())
            OptionsLog.LogFallbackNotWritten(Log.Logger, path, string.Join(", ", unvalidated));
    }

    /// <summary>Discards the values of an optional source that live options rejected at startup.</summary>
    /// <param name="rejection">The reason for the rollout report. It must not contain a configuration value.</param>
    public void RejectFirstLoad(Exception reason, string rejection)
    {
        Discard(reason, new(new UnbindableException(rejection)));
        AnnounceStartWithout(reason, hasFile: false);
        Review();
    }

    public InvalidOperationException CannotStart(Exception failure) => new(
        OneLine($"Cannot load configuration from {Settings.Root}. {ConfigurationFailure.Cause(Source, failure)} "
            + ConfigurationFailure.HowToStartAnyway(Source, Policy, failure)),
        failure is TimeoutException ? null : failure);

    protected override void OnFirstLoad(bool hasRoot, int keys)
    {
        // Any znode of the application creates its chroot.
        FirstLoad = !hasRoot ? FirstLoad.MissingRoot : keys > 0 || !Settings.Root.IsRoot ? FirstLoad.ExistingRoot : FirstLoad.Inconclusive;
        if (!hasRoot && (!Source.Optional || Policy.Tool is not null))
            AnnounceStartWithout(new ZnodeNotFoundException(Settings.Root), State.Origin == ConfigurationOrigin.FallbackFile);
        else if (Loader!.HadNoQuorum)
            ConfigurationLog.LogStarted(Log.Logger, Source.Root, "with the values of a read-only server", "The servers have no quorum.");
        else
            ConfigurationLog.LogLoaded(Log.Logger, Source.Root, keys);
    }

    protected override void OnPublished(SourceSnapshot snapshot)
    {
        _reports.RecordChange(snapshot.Changed);
        ConfigurationVerdict? verdict = Source.Host?.Evaluate();
        bool hasListenerFailed = verdict?.HasListenerFailed(this) ?? ListenerError is not null;
        bool isApproved = !hasListenerFailed && (verdict is null ? Source.Hosted is null : verdict.Rejections.Length == 0);
        bool holdsBackFile = HasValuesInFile ? Loader!.HadNoQuorum || verdict is { HoldsBackExistingFile: true } : verdict is { HoldsBackFirstFile: true };
        if (!Conclude(snapshot, isApplied: isApproved && verdict is not null, saves: isApproved && !holdsBackFile))
            return;

        InstanceReport? report = _reports.Build(snapshot, verdict, hasListenerFailed);
        _describe = () => verdict is null ? report : WithFindings(report, verdict);
        if (_reporter is { } reporter)
            reporter.Wake();
        else
            _describe();
    }

    private InstanceReport? WithFindings(InstanceReport? report, ConfigurationVerdict verdict)
    {
        var findings = SourceFindings.Of(this, verdict, Hosted?.Reads?.Warnings(this) ?? []);
        Log.Warn(findings.Warnings);
        Log.Filtered(findings.FilteredFlags);
        return report is null ? null : findings.AddTo(report);
    }

    private void Start()
    {
        if (Policy is { Client: null, Tool: null } && Source.Dependencies.ClientFactory is null)
            ConfigurationClient.CheckSettings(Source);

        ConfigurationRules rules = new(Settings.Root, Source.Optional, Policy.Root == RootRule.Required, Source.ValidationError);
        ConfigurationLoader loader = Open(Policy, rules, () => (Source.Dependencies.ClientFactory ?? ConfigurationClient.Create)(Source));
        Exception? unanswered = Policy.Offline ?? AskServer(loader);

        // A tool works with the values that it was told about.
        if (Policy.Tool is not null)
            loader.Dispose();
        FinishStart(() =>
        {
            Exception failure = unanswered ?? State.Failure ?? new ObjectDisposedException(nameof(CoordinationClient));
            if (FileValues is null && !Source.Optional && !Policy.AcceptsLocalSettings)
            {
                loader.Dispose();
                throw CannotStart(failure);
            }

            AnnounceStartWithout(failure, hasFile: FileValues is not null);
            return failure;
        });
        Review();
    }

    /// <returns>Why the provider received neither values nor a final error, or null.</returns>
    private TimeoutException? AskServer(ConfigurationLoader loader)
    {
        TimeoutException? earlier = Hosted?.TakeUnanswered();
        TimeSpan timeout = earlier is null ? Policy.FirstTimeout(Source.ConnectTimeout) : TimeSpan.Zero;
        return loader.Load(timeout) ? null : earlier ?? TimeoutAfter(timeout);
    }

    private TimeoutException TimeoutAfter(TimeSpan timeout) =>
        new(OneLine(ConfigurationFailure.Timeout(Source, Policy.Client, timeout, Loader!.HasConnected, State.Failure)));

    private void AnnounceStartWithout(Exception failure, bool hasFile)
    {
        // A warning in the output of a build can fail that build.
        if (Policy.Tool is { UsesConfiguration: false })
            return;

        string cause = ConfigurationFailure.Cause(Source, failure);
        ConfigurationLog.LogStarted(Log.Logger, Source.Root, hasFile ? "with the last known values" : "without values", cause);
        if (Policy.Tool is { } tool)
        {
            Source.Dependencies.Print($"Warning: {tool.Name} did not get the stored configuration under {Source.Root}, and uses "
                + $"{(hasFile ? $"the fallback file '{Policy.Fallback?.Path}'" : "only the local settings")}. {cause}");
        }
    }
}
