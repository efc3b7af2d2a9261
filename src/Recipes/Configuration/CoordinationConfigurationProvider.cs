using Coordination.Client;
using Coordination.Protocol;
using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>Supplies the latest valid configuration from the server, or else the values of the fallback file, or else no values.</summary>
internal sealed class CoordinationConfigurationProvider : SnapshotProvider, IDisposable
{
    private readonly ZnodePath _root;
    private readonly ConfigurationKeys _keys;
    private readonly ConfigurationChanges _changes;
    private readonly ConfigurationLoader _loader;
    private readonly FallbackFile? _fallback;
    private readonly DeletionRun _deletions;
    private readonly SourceProgress _progress;

    /// <summary>Guards replacing the values, notifying listeners and writing the fallback file.</summary>
    private readonly Lock _gate = new();

    /// <summary>The latest snapshot that was accepted from the server.</summary>
    private volatile ConfigurationValues? _accepted;
    private volatile Exception? _failure;
    private volatile bool _started;
    private volatile StatusReporter? _reporter;
    private ConfigurationValues? _saved;
    private bool _isUnsaved;
    private bool _isRootLost;
    private bool _hasListenerThrown;

    /// <summary>Whether the server or the fallback file supplied any key. Keys that the application sets itself do not count.</summary>
    private bool _hasLoadedKeys;

    public CoordinationConfigurationProvider(CoordinationConfigurationSource source)
    {
        Source = source;
        ZnodePath[] roots = ConfigurationRoots.PathsOf(source);
        _root = source.Root;
        _keys = new(roots, source.Layout, problem => Log.Ignored(source.Root, problem));
        _changes = new(source.IsSecret);
        _deletions = new(source.Time);
        _progress = new(_root, roots, source.Layout);
        _loader = new(source, roots, this);
        _fallback = source.FallbackFile is { } file ? new(file, Log) : null;
    }

    public CoordinationConfigurationSource Source { get; }

    public ConfigurationLog Log { get; } = new();

    /// <summary>Whether a snapshot from the server has been accepted.</summary>
    public bool IsLoaded => _accepted is not null;

    /// <summary>Whether the values in effect may differ from the server's, because the latest load failed or was rejected.</summary>
    public bool IsStale => _failure is not null;

    /// <summary>Loads the current values. Blocks for at most the connect timeout.</summary>
    public override void Load()
    {
        // Skip the load in two cases. A source that uses the host's client cannot load until the host is built. A change listener that
        // calls Reload holds the lock, and already sees the current values.
        if (Source is { UsesHostClient: true, HostClient: null } || _gate.IsHeldByCurrentThread)
            return;

        if (!_started && Source is { UsesHostClient: false, ClientFactory: null })
            ConfigurationClient.CheckSettings(Source);
        bool answered = _loader.Load();
        lock (_gate)
        {
            if (!_started && !IsLoaded)
                StartWithout(answered ? _failure : null);
            else if (_started && !answered)
                Fail(new TimeoutException(CauseOf(failure: null)));
            _started = true;
        }

        Source.Host?.Adopt(this);
    }

    public void Dispose()
    {
        Source.Providers.TryRemove(this, out _);
        _loader.Dispose();
        _reporter?.Dispose();
    }

    public override string ToString() => $"{nameof(CoordinationConfigurationProvider)} for {_root}";

    /// <summary>Applies znode changes to the configuration. If the result is rejected, all current values are kept.</summary>
    /// <param name="changes">The changes since the previous call.</param>
    public void Apply(SubtreeChanges changes)
    {
        lock (_gate)
        {
            _deletions.Record(_keys.Apply(changes), Values, _saved);
            _progress.Advance(changes);
            if (!_keys.HasRoot && _deletions.Before is { } before)
                UndoDeletions(before.InEffect, before.Saved);

            ConfigurationValues next = _keys.Values;
            IEnumerable<string> candidates = ReferenceEquals(Values, _accepted)
                ? _keys.Touched
                : next.Keys.Keys.Union(Values.Keys.Keys, StringComparer.OrdinalIgnoreCase);
            string[] changed = [.. candidates.Where(key => Values.Differs(next, key))];
            _isRootLost = IsRootLost();
            if ((_isRootLost ? new ZnodeNotFoundException(_root) : (Exception?)_keys.Error) is { } error)
                Fail(error, ConfigurationRejection.OfLoad(error), readFailed: false);
            else if ((changed.Length > 0 || !IsLoaded) && Source.ValidationError(next) is { } invalid)
                Fail(invalid, ConfigurationRejection.OfValidate(invalid.InnerException!), readFailed: false);
            else
                Accept(next, changed);
        }

        RefreshReport();
    }

    public void Fail(Exception exception) => Fail(exception, ConfigurationRejection.OfLoad(exception), readFailed: true);

    /// <summary>
    /// Starts publishing whether this instance applied the configuration, unless that has already started or is disabled.
    /// </summary>
    /// <param name="optionsRejection">Returns why the application's options reject the values in effect, or null.</param>
    public void StartReporting(string application, Func<string?> optionsRejection)
    {
        if (_reporter is not null || Source is not { ReportStatus: true, HostClient: { } client })
            return;

        var reporter = new StatusReporter(client, Source, Log, Describe);
        if (Interlocked.CompareExchange(ref _reporter, reporter, null) is null)
            reporter.Start();

        InstanceReport? Describe()
        {
            // Do not report while the chroot is missing. Writing the report would create the chroot, and the source would then read it as
            // an empty configuration.
            lock (_gate)
            {
                return _root.IsRoot && !_keys.HasRoot ? null : _progress.ToReport(
                    application, optionsRejection() ?? (_hasListenerThrown ? $"A change listener threw. {ConfigurationRejection.SeeLog}" : null));
            }
        }
    }

    public void RefreshReport() => _reporter?.Wake();

    /// <summary>
    /// Discards the server's values after the application rejected them at startup. The source uses the fallback file instead, or starts
    /// empty if that is allowed.
    /// </summary>
    /// <param name="reason">Why the values were rejected.</param>
    /// <param name="rejection">The reason for the rollout report. It must not contain a configuration value.</param>
    public void RejectFirstLoad(Exception reason, string rejection)
    {
        lock (_gate)
        {
            if (!IsLoaded || !TryStartWithout(CauseOf(reason)))
                return;
            _failure = reason;
            _progress.Reject(rejection);
        }
    }

    /// <summary>Undoes <see cref="RejectFirstLoad"/>, because the invalid value came from another source.</summary>
    public void RestoreFirstLoad()
    {
        lock (_gate)
        {
            if (_accepted is not { } accepted || _failure is null)
                return;

            (Values, _failure, _isUnsaved, _hasLoadedKeys) = (accepted, null, true, !accepted.Keys.IsEmpty);
            _progress.Reject(reason: null);
            Log.Loaded(_root.Value, accepted.Keys.Count);
            NotifyListeners();
        }
    }

    /// <summary>Writes the fallback file, if the current values came from the server and the application accepts them.</summary>
    public void Save()
    {
        lock (_gate)
        {
            if (_fallback is null || !_isUnsaved || _accepted is not { } accepted || Source.Host?.CanSave == false)
                return;
            _fallback.Write(accepted.Keys);
            (_saved, _isUnsaved) = (accepted.Keys.IsEmpty ? _saved : accepted, false);
        }
    }

    private void Fail(Exception exception, string? rejection, bool readFailed)
    {
        _failure = exception;
        Log.Failed(_root.Value, exception);
        if (rejection is not null)
            _progress.Reject(rejection, readFailed);
        RefreshReport();
    }

    /// <summary>
    /// Restores the state from before a recursive delete of the root, whose child deletions were applied as ordinary changes. The fallback
    /// file is always restored. The values in effect are restored only if the source is not optional.
    /// </summary>
    private void UndoDeletions(ConfigurationValues inEffect, ConfigurationValues? saved)
    {
        if (saved is not null && saved != _saved)
            _fallback?.Write((_saved = saved).Keys);
        _isUnsaved = false;
        if (Source.Optional || inEffect == Values)
            return;

        Values = inEffect;
        _hasLoadedKeys |= !inEffect.Keys.IsEmpty;
        NotifyListeners();
    }

    private void Accept(ConfigurationValues next, string[] changed)
    {
        bool isFirst = !IsLoaded;
        _keys.Touched.Clear();
        Values = next;
        _accepted = next;
        _hasLoadedKeys = !next.Keys.IsEmpty;
        _failure = null;
        _isUnsaved |= isFirst || changed.Length > 0;
        Log.Recovered();
        if (isFirst && !_keys.HasRoot && !Source.Optional)
            Log.Started(_root.Value, "without values", CauseOf(new ZnodeNotFoundException(_root)));
        else if (isFirst)
            Log.Loaded(_root.Value, next.Keys.Count);
        if (changed.Length > 0)
        {
            if (_started)
                Log.Changed(_root.Value, _changes.Describe(changed, next.Keys));
            NotifyListeners();
        }

        Save();
    }

    /// <summary>
    /// Whether the root is missing and that is an error, so that the source must keep its current values. It is not an error for an
    /// optional source. Nor is it for a source that uses the host's client, has loaded no keys yet, and found no values in a fallback file
    /// at startup. Once the error is reported, re-creating the root without data or children does not clear it.
    /// </summary>
    private bool IsRootLost() => _keys.HasRoot
        ? _isRootLost && _keys.HasOnlyEmptyRoots
        : !Source.Optional && !(Source.UsesHostClient && !_hasLoadedKeys && (_started || _fallback?.TryRead() is null));

    /// <param name="failure">The error, or null if the load timed out.</param>
    private string CauseOf(Exception? failure) => ConfigurationFailure.Cause(Source, failure, _loader.HasConnected);

    private void StartWithout(Exception? failure)
    {
        string cause = CauseOf(failure);
        _failure = failure ?? new TimeoutException(cause);
        if (TryStartWithout(cause))
            return;

        _loader.Dispose();
        throw new InvalidOperationException(
            $"Cannot load configuration from {_root}. {cause} {ConfigurationFailure.HowToStartAnyway(Source)}", failure);
    }

    private bool TryStartWithout(string cause)
    {
        Dictionary<string, string?>? kept = _fallback?.TryRead();
        if (kept is null && !Source.Optional)
            return false;

        _isUnsaved = false;
        Values = ConfigurationValues.From(kept ?? []);
        _hasLoadedKeys = kept is { Count: > 0 };
        Log.Started(_root.Value, kept is null ? "without values" : "with the last known values", cause);
        NotifyListeners();
        return true;
    }

    /// <summary>
    /// Notifies the change listeners and catches their exceptions. A listener throws if a value cannot be bound, and the source must keep
    /// watching to receive the corrected value.
    /// </summary>
    private void NotifyListeners()
    {
        _hasListenerThrown = false;
        try
        {
            OnReload();
        }
        catch (Exception e)
        {
            _hasListenerThrown = true;
            Log.ListenerThrew(_root.Value, e);
        }
    }
}
