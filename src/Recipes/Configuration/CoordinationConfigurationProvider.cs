using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Supplies the latest valid configuration from the server, or else the values of the fallback file, or else no values.</summary>
/// <remarks><see cref="ConfigurationState"/> decides. This class logs, notifies and saves.</remarks>
internal sealed class CoordinationConfigurationProvider : SnapshotProvider, IConfigurationReceiver, IDisposable
{
    private readonly ZnodePath _root;
    private readonly ConfigurationKeys _keys;
    private readonly ConfigurationChanges _changes;
    private readonly ConfigurationLoader _loader;
    private readonly DeletionRun _deletions;
    private readonly SourceProgress _progress;
    private readonly FallbackWriter _fallbackWriter;

    /// <summary>Guards replacing the state, notifying listeners and writing the fallback file.</summary>
    private readonly Lock _gate = new();
    private volatile ConfigurationState _state = new();
    private volatile StatusReporter? _reporter;

    public CoordinationConfigurationProvider(CoordinationConfigurationSource source, ConfigurationRegistration registration)
    {
        (Source, Registration) = (source, registration);
        ZnodePath[] roots = ConfigurationRoots.PathsOf(source);
        _root = source.Root;
        _keys = new(roots, source.Layout, problem => Log.Ignored(source.Root, problem));
        _changes = new(source.IsSecret);
        _deletions = new(source.Time);
        _fallbackWriter = new(source.Time);
        _progress = new(_root, roots, source.Layout);
        _loader = new(source, registration, roots, this, Log);
        Values = registration.Immediate?.Values ?? ConfigurationValues.Empty;
    }

    public CoordinationConfigurationSource Source { get; }

    public ConfigurationRegistration Registration { get; }

    public ConfigurationLog Log { get; } = new();

    /// <summary>Null unless stored lists replace those of earlier sources.</summary>
    public ListReplacement? Lists { get; init; }

    /// <summary>The current state, with the keys that the application has set since the last change.</summary>
    public ConfigurationState State => _state with { Values = Values };

    public bool IsLoaded => _state.Accepted is not null;

    /// <summary>Whether the values in effect may differ from the server's, because the latest load failed or was rejected.</summary>
    public bool IsStale => _state.Failure is not null;

    /// <summary>A file would carry values from one test's server to the next.</summary>
    private FallbackFile? Fallback => Source.FallbackFile is { } path && !Registration.HasTemporaryServer ? new(path, Log) : null;

    public override bool TryGet(string key, out string? value)
    {
        value = null;
        if (Lists is { IsReadingLocalValues: true })
            return false;

        Registration.EarlyReads?.RecordKey(key);
        return base.TryGet(key, out value) || Lists?.Hides(SnapshotScope.ValuesOf(this), key) == true;
    }

    public override IEnumerable<string> GetChildKeys(IEnumerable<string> earlierKeys, string? parentPath)
    {
        if (Lists is { IsReadingLocalValues: true })
            return earlierKeys;

        Registration.EarlyReads?.RecordSection(parentPath);
        bool isReplaced = parentPath is not null && Lists?.Covers(SnapshotScope.ValuesOf(this), parentPath) == true;
        return base.GetChildKeys(isReplaced ? [] : earlierKeys, parentPath);
    }

    /// <summary>Loads the current values. Blocks for at most the connect timeout.</summary>
    public override void Load()
    {
        if (Registration is { UsesHostClient: true, Client: null, Offline: null })
            return;

        // A change listener that calls Reload already sees the current values.
        if (_gate.IsHeldByCurrentThread)
            return;

        if (!_state.HasStarted)
            Start();
        else if (!_loader.Load(Source.ConnectTimeout))
            Fail(TimeoutAfter(Source.ConnectTimeout));
        Registration.Host?.Adopt(this);
    }

    public void Dispose()
    {
        Registration.Providers.TryRemove(this, out _);
        _loader.Dispose();
        _reporter?.Dispose();
        _fallbackWriter.Dispose();
    }

    public override string ToString() => $"{nameof(CoordinationConfigurationProvider)} for {_root}";

    public void Apply(SubtreeChanges changes)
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
                RecordAccepted(changed);
            MoveTo(next, notify: next.Failure is null && changed.Length > 0);
            Review();
        }
    }

    public void Fail(Exception exception)
    {
        lock (_gate)
        {
            MoveTo(State with { Failure = exception });
            Log.Failed(_root.Value, exception);
            if (ConfigurationRejection.OfLoad(exception) is { } rejection)
                _progress.Reject(rejection, readFailed: true);
        }

        _reporter?.Wake();
    }

    /// <summary>Starts publishing whether this instance applied the configuration, unless that has already started or is disabled.</summary>
    public void StartReporting(string application)
    {
        if (_reporter is not null || !Source.ReportStatus || Registration is not { Tool: null, Client: { } client })
            return;

        var reporter = new StatusReporter(client, Source, Log, () => Describe(application));
        if (Interlocked.CompareExchange(ref _reporter, reporter, null) is null)
            reporter.Start();
    }

    /// <summary>Saves the values if the application accepts them, and updates the warnings and the status report.</summary>
    public void Review()
    {
        lock (_gate)
        {
            if (IsApproved())
                MoveTo(State.Approving());

            // The reporter looks for warnings only once for a burst of changes.
            if (_reporter is { } reporter)
                reporter.Wake();
            else
                FindWarnings();
        }
    }

    /// <summary>Reviews the values after a change in any source, which can make the options valid or invalid.</summary>
    public void OnConfigurationChanged()
    {
        // Use another thread, because two providers that change at once would otherwise wait for each other's lock.
        if (!_gate.IsHeldByCurrentThread)
            _ = Task.Run(Review, CancellationToken.None);
    }

    /// <summary>Runs an action while no change from the server is applied.</summary>
    public void WhilePaused(Action action)
    {
        lock (_gate)
            action();
    }

    /// <summary>Returns the values of the fallback file, or null if it has none.</summary>
    public ConfigurationValues? ReadFallback() => Fallback?.TryRead() is { } keys ? ConfigurationValues.From(keys) : null;

    /// <summary>Replaces the server's values after the application rejected them at startup. The provider must be paused.</summary>
    /// <param name="file">The values of the fallback file, or null to start empty.</param>
    /// <param name="rejection">The reason for the rollout report. It must not contain a configuration value.</param>
    public void RejectFirstLoad(ConfigurationValues? file, Exception reason, string rejection)
    {
        _progress.Reject(rejection);
        MoveTo(State.FallingBack(file, reason), notify: true);
    }

    /// <summary>Undoes <see cref="RejectFirstLoad"/>. The provider must be paused.</summary>
    public void RestoreFirstLoad()
    {
        _progress.Reject(reason: null);
        MoveTo(State.Accepting(_state.Accepted!), notify: true);
    }

    /// <summary>Tells the user that the source starts without the server's values.</summary>
    public void AnnounceStartWithout(Exception failure)
    {
        // A warning in the output of a build can fail that build.
        if (Registration.Tool is { UsesConfiguration: false })
            return;

        bool hasFile = _state.Origin == ConfigurationOrigin.FallbackFile;
        string cause = ConfigurationFailure.Cause(Source, failure);
        Log.Started(_root.Value, hasFile ? "with the last known values" : "without values", cause);
        if (Registration.Tool is { } tool)
        {
            Registration.Print($"Warning: {tool.Name} did not get the stored configuration under {_root}, and uses "
                + $"{(hasFile ? $"the fallback file '{Source.FallbackFile}'" : "only the local settings")}. {cause}");
        }
    }

    private void Start()
    {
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
    }

    /// <returns>Why the provider received neither values nor a final error, or null.</returns>
    private Exception? AskServer()
    {
        if (Registration.Offline is { } offline)
            return offline;
        if (Registration.Tool is { UsesConfiguration: false } tool)
            return new InvalidOperationException($"{tool.Name} does not connect.");

        if (Registration is { UsesHostClient: false, Tool: null } && Source.ClientFactory is null)
            ConfigurationClient.CheckSettings(Source);
        TimeSpan timeout = Registration.FirstTimeout(Source.ConnectTimeout);
        return _loader.Load(timeout) ? null : TimeoutAfter(timeout);
    }

    private void StartWithout(Exception failure)
    {
        ConfigurationValues? file = ReadFallback();
        if (file is null && !Source.Optional && Registration.Tool is null)
        {
            _loader.Dispose();
            throw new InvalidOperationException(
                $"Cannot load configuration from {_root}. {ConfigurationFailure.Cause(Source, failure)} "
                + ConfigurationFailure.HowToStartAnyway(Source),
                failure is TimeoutException ? null : failure);
        }

        MoveTo(State.FallingBack(file, failure), notify: true);
        AnnounceStartWithout(failure);
    }

    private TimeoutException TimeoutAfter(TimeSpan timeout) =>
        new(ConfigurationFailure.Timeout(Source, timeout, _loader.HasConnected, _state.Failure));

    private ConfigurationRules CurrentRules()
    {
        ConfigurationRules rules = new(_root, Source.Optional, RequiresRoot: !Registration.UsesHostClient, Source.ValidationError);
        if (_keys.HasRoot || _state.HasStarted)
            return rules;

        // A test can store its values only after the host and its server have started.
        if (Registration.HasTemporaryServer)
            return rules with { Validate = static _ => null };

        ConfigurationValues? file = rules is { IsOptional: false, RequiresRoot: false } ? ReadFallback() : null;
        return file is null ? rules : rules with { RequiresRoot = true };
    }

    private string[] ChangedKeys()
    {
        IEnumerable<string> candidates = Values == _state.Accepted
            ? _keys.Touched
            : _keys.Values.Keys.Keys.Union(Values.Keys.Keys, StringComparer.OrdinalIgnoreCase);
        return [.. candidates.Where(key => Values.Differs(_keys.Values, key))];
    }

    private void RecordRejected(Exception failure, bool byValidate)
    {
        Log.Failed(_root.Value, failure);
        _progress.Reject(byValidate ? ConfigurationRejection.OfValidate(failure.InnerException!) : ConfigurationRejection.OfLoad(failure));
    }

    private void RecordAccepted(string[] changed)
    {
        _keys.Touched.Clear();
        Log.Recovered();
        bool expectsRoot = !Source.Optional || Registration.Tool is not null;
        if (!IsLoaded && !_keys.HasRoot && expectsRoot)
            AnnounceStartWithout(new ZnodeNotFoundException(_root));
        else if (!IsLoaded)
            Log.Loaded(_root.Value, _keys.Values.Keys.Count);
        if (changed.Length > 0 && _state.HasStarted)
            Log.Changed(_root.Value, _changes.Describe(changed, _keys.Values.Keys));
    }

    private bool IsApproved()
    {
        if (Registration.Host is { } host)
            return host.Verdict?.Approves(this) == true;
        return !Registration.UsesHostClient && _state.ListenerError is null;
    }

    private InstanceReport? Describe(string application)
    {
        lock (_gate)
        {
            ConfigurationWarning[] warnings = InstanceReport.Clean(FindWarnings());

            // Writing a report would create the missing chroot, and the source would then read it as an empty configuration.
            if (_root.IsRoot && !_keys.HasRoot)
                return null;
            return _progress.ToReport(application, Registration.Host?.Verdict?.RejectionOf(this), warnings);
        }
    }

    private ConfigurationWarning[] FindWarnings()
    {
        ConfigurationWarning[] warnings = [.. Registration.Host?.Verdict?.WarningsOf(this) ?? []];
        Log.Warn(_root.Value, warnings);
        return warnings;
    }

    /// <summary>Puts a state into effect.</summary>
    private void MoveTo(ConfigurationState next, bool notify = false)
    {
        ConfigurationValues? inFile = _state.Saved;
        (_state, Values) = (next, next.Values);
        if (next.Saved is { } saved && saved != inFile && Registration.Tool is null && Fallback is { } file)
            _fallbackWriter.Save(file, saved);
        if (notify)
            _state = next with { ListenerError = NotifyListeners() };
    }

    /// <returns>What a listener threw, or null. The source must keep watching to receive the corrected value.</returns>
    private Exception? NotifyListeners()
    {
        try
        {
            OnReload();
            return null;
        }
        catch (Exception e)
        {
            Log.ListenerThrew(_root.Value, e);
            return e;
        }
    }
}
