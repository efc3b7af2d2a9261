using Coordination.Client;
using Coordination.Protocol;
using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>Supplies the latest valid configuration from the server, or else the values of the fallback file, or else no values.</summary>
/// <remarks>A change flows one way: <see cref="ApplyAsync"/> publishes it, and <see cref="Settle"/> notifies, evaluates, saves and reports.</remarks>
internal sealed class CoordinationConfigurationProvider : SnapshotProvider, IDisposable
{
    private readonly ZnodePath _root;
    private readonly ConfigurationKeys _keys;
    private readonly ChangeWorker _worker;
    private readonly ConfigurationLoader _loader;
    private readonly DeletionRun _deletions;
    private readonly SourceProgress _progress;
    private readonly FallbackWriter _fallbackWriter;
    private readonly ListReplacement _lists;

    /// <summary>Guards the state and the fallback file. Listeners and setup code never run under it.</summary>
    private readonly Lock _gate = new();
    private volatile ConfigurationState _state = new();
    private volatile StatusReporter? _reporter;
    private volatile Func<InstanceReport?>? _describe;
    private bool _mustNotify;

    /// <summary>The keys that the application set before the first load. Each overrides its stored value until that changes.</summary>
    private volatile ConfigurationValues _preset = ConfigurationValues.Empty;

    public CoordinationConfigurationProvider(CoordinationConfigurationSource source, ConfigurationRegistration registration, IConfigurationRoot? owner = null)
    {
        (Source, Registration, Log, History) = (source, registration, new(source.Root), new(this));
        ZnodePath[] roots = ConfigurationRoots.PathsOf(source);
        _root = source.Root;
        _keys = new(roots, source.Layout, problem => ConfigurationLog.LogIgnored(Log.Logger, source.Root, problem));
        _worker = new(Settle, source, Log);
        _deletions = new(source.Time);
        _fallbackWriter = new(source.Time);
        _lists = new(this, owner);
        _progress = new(_root, roots, source.Layout);
        _loader = new(source, roots, this);
        Values = registration.Immediate?.Values ?? ConfigurationValues.Empty;
    }

    public CoordinationConfigurationSource Source { get; }

    public ConfigurationRegistration Registration { get; }

    public ConfigurationLog Log { get; }

    public ValueHistory History { get; }

    /// <summary>The values that the fallback file had at startup, or null.</summary>
    public ConfigurationValues? FileValues { get; private set; }

    public bool HasValuesInFile => FileValues is { Keys.IsEmpty: false };

    /// <summary>What the change listeners threw when they were last notified.</summary>
    public Exception? ListenerError { get; private set; }

    public bool IsBlocked => _worker.IsBlocked;

    /// <summary>The current state, with the keys that the application has set since the last change.</summary>
    public ConfigurationState State => _state with { Values = Values };

    public bool IsLoaded => _state.Accepted is not null;

    /// <summary>Whether the values in effect may differ from the server's, because the latest load failed, was rejected or had no quorum.</summary>
    public bool IsStale => _state.Failure is not null || _loader.HadNoQuorum;

    /// <summary>A file would carry values from one test's server to the next.</summary>
    private FallbackFile? Fallback => Registration is { HasTemporaryServer: false, Fallback: var (path, owner) } ? new(path, Log, owner) : null;

    public override bool TryGet(string key, out string? value)
    {
        Registration.EarlyReads?.RecordKey(key);
        Registration.EarlyAssignments?.RecordRead(key);
        bool isStored = base.TryGet(key, out string? stored);
        if (_preset.Keys.TryGetValue(key, out value))
            return true;

        value = stored;
        return isStored || _lists.Hides(key);
    }

    public bool IsPreset(string key) => _preset.Keys.ContainsKey(key);

    public override void Set(string key, string? value)
    {
        bool isDefault = Registration.EarlyAssignments?.RecordAssignment(key, value) == true;
        if (isDefault)
            Registration.EarlyReads?.RecordDefault(key);
        else if (_state.HasStarted && !IsPreset(key))
            base.Set(key, value);
        else
            _preset = _preset.With(key, value);
    }

    public override IEnumerable<string> GetChildKeys(IEnumerable<string> earlierKeys, string? parentPath)
    {
        Registration.EarlyReads?.RecordSection(parentPath);
        Registration.EarlyAssignments?.ForgetReads();
        return base.GetChildKeys(_preset.ChildrenOf(parentPath).Concat(_lists.Remaining(earlierKeys, parentPath)), parentPath);
    }

    /// <summary>Loads the current values. Blocks for at most the connect timeout.</summary>
    public override void Load()
    {
        if (Registration is { UsesHostClient: true, Client: null, Offline: null })
            return;

        // A change listener that calls Reload already sees the current values.
        if (_state.HasStarted && (ChangeWorker.IsCurrentThread || _gate.IsHeldByCurrentThread))
            return;

        if (!_state.HasStarted)
            Start();
        else if (!_loader.Load(Source.ConnectTimeout))
            Fail(TimeoutAfter(Source.ConnectTimeout));
        Registration.Adopt?.Invoke(this);
    }

    public void Dispose()
    {
        Registration.Providers.TryRemove(this, out _);
        _loader.Dispose();
        _reporter?.Dispose();
        _fallbackWriter.Dispose();
    }

    public override string ToString() => $"{nameof(CoordinationConfigurationProvider)} for {_root}";

    public Task ApplyAsync(SubtreeChanges changes)
    {
        lock (_gate)
        {
            _deletions.Record(_keys.Apply(changes), Values, _state.Saved);
            _progress.Advance(changes);
            ConfigurationRules rules = CurrentRules();
            if (!_keys.HasRoot && _deletions.Before is { } before)
            {
                ConfigurationState restored = State.UndoingDeletions(before.InEffect, before.Saved, rules);
                MoveTo(restored, notify: restored.Values != Values);
            }

            string[] changed = ChangedKeys();
            ConfigurationState next = State.After(new(_keys.Values, changed.Length > 0, _keys.HasRoot, _keys.HasOnlyEmptyRoots, _keys.Error), rules);
            if (next.Failure is { } failure)
                RecordRejected(failure, byValidate: !next.IsRootLost && _keys.Error is null);
            else
                RecordAccepted(Array.FindAll(changed, key => Values.Keys.ContainsKey(key) || _keys.Values.Keys.ContainsKey(key)));
            bool isChange = next.Failure is null && changed.Length > 0;
            MoveTo(next with { HasChanged = next.HasChanged || (isChange && next.HasStarted) }, notify: isChange);
        }

        return _worker.RunAsync();
    }

    public void Fail(Exception exception)
    {
        lock (_gate)
        {
            MoveTo(State with { Failure = exception });
            Log.Failed(exception);
            if (ConfigurationRejection.OfLoad(exception) is { } rejection)
                _progress.Reject(rejection, readFailed: true);
        }

        RequestReview(notify: false);
    }

    /// <summary>Starts publishing whether this instance applied the configuration, unless that has already started or is disabled.</summary>
    public void StartReporting(string application)
    {
        if (_reporter is not null || !Source.ReportStatus || Registration is not { Tool: null, Client: { } client })
            return;

        var reporter = new StatusReporter(client, Source, Log, () => _describe?.Invoke() is { } report ? report with { Application = application } : null);
        if (Interlocked.CompareExchange(ref _reporter, reporter, null) is null)
            reporter.Start();
    }

    /// <summary>Updates the fallback file and the report, and waits for that.</summary>
    public void Review() => _worker.Run();

    public void RequestReview(bool notify)
    {
        if (notify)
            Volatile.Write(ref _mustNotify, true);
        _ = _worker.RunAsync();
    }

    /// <summary>Saves the values that a disposed host has approved, or warns that the fallback file lacks them.</summary>
    /// <param name="unvalidated">The options that the file still waits for.</param>
    public void FinishFallbackFile(string[] unvalidated)
    {
        if (Fallback is null || Registration.Tool is not null || _state.Unsaved is not { Keys.IsEmpty: false } unsaved)
            return;

        ConfigurationValues inFile = _state.Saved ?? FileValues ?? ConfigurationValues.Empty;
        if (unvalidated.Length == 0)
            Review();
        else if (inFile.KeysThatDiffer(unsaved).Any())
            ConfigurationLog.LogFallbackNotWritten(Log.Logger, Registration.Fallback!.Value.Path, string.Join(", ", unvalidated));
    }

    /// <summary>Discards the values of an optional source that live options rejected at startup.</summary>
    /// <param name="rejection">The reason for the rollout report. It must not contain a configuration value.</param>
    public void RejectFirstLoad(Exception reason, string rejection)
    {
        lock (_gate)
        {
            _progress.Reject(rejection);
            MoveTo(State.FallingBack(file: null, reason), notify: true);
            AnnounceStartWithout(reason);
        }

        Review();
    }

    private void AnnounceStartWithout(Exception failure)
    {
        // A warning in the output of a build can fail that build.
        if (Registration.Tool is { UsesConfiguration: false })
            return;

        bool hasFile = _state.Origin == ConfigurationOrigin.FallbackFile;
        string cause = ConfigurationFailure.Cause(Source, failure);
        ConfigurationLog.LogStarted(Log.Logger, _root.Value, hasFile ? "with the last known values" : "without values", cause);
        if (Registration.Tool is { } tool)
        {
            Registration.Print($"Warning: {tool.Name} did not get the stored configuration under {_root}, and uses "
                + $"{(hasFile ? $"the fallback file '{Registration.Fallback?.Path}'" : "only the local settings")}. {cause}");
        }
    }

    private void Start()
    {
        FileValues = Fallback?.TryRead() is { } file ? ConfigurationValues.From(file) : null;
        Exception? unanswered = AskServer();

        // A tool works with the values that it was told about.
        if (Registration.Tool is not null)
            _loader.Dispose();
        lock (_gate)
        {
            if (!IsLoaded)
                StartWithout(unanswered ?? _state.Failure ?? new ObjectDisposedException(nameof(CoordinationClient)));
            MoveTo(State with { HasStarted = true });
        }

        Review();
    }

    /// <returns>Why the provider received neither values nor a final error, or null.</returns>
    private Exception? AskServer()
    {
        if (Registration.Offline is { } offline)
            return offline;
        if (Registration.Tool is { UsesConfiguration: false } tool)
            return new InvalidOperationException(OneLine($"{tool.Name} does not connect."));

        if (Registration is { UsesHostClient: false, Tool: null } && Source.ClientFactory is null)
            ConfigurationClient.CheckSettings(Source);

        // A load before Build() may have waited for the same servers already.
        (TimeoutException? earlier, Registration.Immediate) = (Registration.Immediate?.Unanswered, null);
        TimeSpan timeout = earlier is null ? Registration.FirstTimeout(Source.ConnectTimeout) : TimeSpan.Zero;
        return _loader.Load(timeout) ? null : earlier ?? TimeoutAfter(timeout);
    }

    private void StartWithout(Exception failure)
    {
        if (FileValues is null && !Source.Optional && !Registration.AcceptsLocalSettings)
        {
            _loader.Dispose();
            throw new InvalidOperationException(
                OneLine($"Cannot load configuration from {_root}. {ConfigurationFailure.Cause(Source, failure)} "
                    + ConfigurationFailure.HowToStartAnyway(Source, failure, Registration.Fallback?.Path)),
                failure is TimeoutException ? null : failure);
        }

        MoveTo(State.FallingBack(FileValues, failure), notify: true);
        AnnounceStartWithout(failure);
    }

    private TimeoutException TimeoutAfter(TimeSpan timeout) =>
        new(OneLine(ConfigurationFailure.Timeout(Source, timeout, _loader.HasConnected, _state.Failure)));

    private ConfigurationRules CurrentRules()
    {
        bool requiresRoot = Registration is { UsesHostClient: false }
            or { IsDeployed: true, Connection: { IsChrootFromSettingsDirectory: false, HasHostedServer: false } };
        ConfigurationRules rules = new(_root, Source.Optional, requiresRoot, Source.ValidationError);
        if (_keys.HasRoot || _state.HasStarted)
            return rules;

        // A test can store its values only after the host and its server have started.
        if (Registration.HasTemporaryServer)
            return rules with { Validate = static _ => null };

        return HasValuesInFile ? rules with { RequiresRoot = true } : rules;
    }

    private string[] ChangedKeys() =>
        [.. Values == _state.Accepted ? _keys.Touched.Where(key => Values.Differs(_keys.Values, key)) : _keys.Values.KeysThatDiffer(Values)];

    private void RecordRejected(Exception failure, bool byValidate)
    {
        Log.Failed(failure);
        RejectionCause? cause = byValidate ? new("", ChangedKeys(), failure.InnerException is not (TimeoutException or OperationCanceledException)) : null;
        _progress.Reject(byValidate ? ConfigurationRejection.OfValidate(failure.InnerException!) : ConfigurationRejection.OfLoad(failure), cause: cause);
    }

    private void RecordAccepted(string[] changed)
    {
        _keys.Touched.Clear();
        Log.Recovered();
        if (IsLoaded)
            _preset = changed.Aggregate(_preset, static (preset, key) => preset.Without(key));
        if (_state.HasStarted && Registration.UsesHostClient)
            History.RecordChange(changed);
        bool expectsRoot = !Source.Optional || Registration.Tool is not null;
        if (!IsLoaded && !_keys.HasRoot && expectsRoot)
            AnnounceStartWithout(new ZnodeNotFoundException(_root));
        else if (!IsLoaded && _loader.HadNoQuorum)
            ConfigurationLog.LogStarted(Log.Logger, _root.Value, "with the values of a read-only server", "The servers have no quorum.");
        else if (!IsLoaded)
            ConfigurationLog.LogLoaded(Log.Logger, _root.Value, _keys.Values.Keys.Count);
        if (changed.Length > 0 && _state.HasStarted)
            ConfigurationLog.LogChanged(Log.Logger, _root.Value, new ConfigurationChanges(Source.IsSecret).Describe(changed, _keys.Values.Keys));
    }

    private void Settle()
    {
        ConfigurationState seen;
        bool notifies;
        lock (_gate)
            (seen, notifies) = (_state, Interlocked.Exchange(ref _mustNotify, false));
        try
        {
            if (notifies)
            {
                OnReload();
                ListenerError = null;
            }
        }
        catch (Exception e)
        {
            if (e.Message != ListenerError?.Message)
                ConfigurationLog.LogListenerThrew(Log.Logger, _root.Value, e);
            ListenerError = e;
        }

        ConfigurationVerdict? verdict = Registration.Evaluate?.Invoke();
        lock (_gate)
        {
            // The verdict is out of date, and another run follows.
            if (!ReferenceEquals(seen, _state) || _mustNotify)
                return;
            Conclude(verdict);
        }

        // The reporter looks for warnings only once for a burst of changes.
        if (_reporter is { } reporter)
            reporter.Wake();
        else
            _describe?.Invoke();
    }

    private void Conclude(ConfigurationVerdict? verdict)
    {
        bool hasListenerFailed = verdict?.HasListenerFailed(this) ?? ListenerError is not null;
        bool isApproved = !hasListenerFailed && (verdict is null ? !Registration.UsesHostClient : verdict.Rejections.Length == 0);
        History.RecordReads(Values, verdict?.Successes ?? []);
        if (isApproved && verdict is not null && !IsStale)
            History.RecordApplied(Values, _progress.Zxid);

        // An empty root is saved too, unless the source can start without a file. It never replaces values.
        bool holdsBackFile = HasValuesInFile ? _loader.HadNoQuorum || verdict is { HoldsBackExistingFile: true } : verdict is { HoldsBackFirstFile: true };
        if (isApproved && !holdsBackFile)
            MoveTo((State with { Saved = _state.Saved ?? (Source.Optional ? null : _state.Unsaved) }).Approving());

        bool awaitsStart = isApproved && verdict is { IsProvisional: true };
        bool mayUseFile = awaitsStart && !_state.HasChanged && FileValues?.KeysThatDiffer(Values).Any() == true;
        string[] heldBack = hasListenerFailed || verdict?.RejectionOf(this) is null ? [] : verdict.HeldBack;

        // Writing a report would create the missing chroot, and the source would then read it as an empty configuration.
        string? rejection = verdict?.RejectionOf(this)?.Reason ?? (hasListenerFailed ? $"A change listener threw. {ConfigurationRejection.SeeLog}" : null);
        InstanceReport? report = _root.IsRoot && !_keys.HasRoot ? null : _progress.ToReport(rejection, heldBack, isConfirmed: !mayUseFile);
        if (report is not null && verdict is not null)
            report = verdict.Complete(report, this);
        long? lastGood = report?.Rejection is null ? null : History.LastGoodZxid(verdict?.Rejections ?? []);
        string[] notChecked = History.NotChecked;
        string[] read = History.Checked;
        ConfigurationValues stored = Values;
        _describe = () =>
        {
            ConfigurationWarning[] warnings = verdict?.WarningsOf(this) ?? [];
            Log.Warn(warnings);
            string[] checkedKeys = Array.FindAll(read, key => verdict?.IsOverridden(stored, key) == false);
            return report is null ? null : report with { Warnings = warnings, NotChecked = notChecked, Checked = checkedKeys, LastGoodZxid = lastGood };
        };
    }

    /// <summary>Puts a state into effect. The next run of the worker notifies the listeners.</summary>
    private void MoveTo(ConfigurationState next, bool notify = false)
    {
        bool isInFile = next.Saved == _state.Saved;
        (_state, Values) = (next, next.Values);
        if (next.Saved is { } saved && !isInFile && Registration.Tool is null && Fallback is { } file)
            _fallbackWriter.Save(file, saved);
        if (notify)
            _mustNotify = true;
    }
}
