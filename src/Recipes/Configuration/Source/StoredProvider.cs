using Coordination.Client;
using Coordination.Protocol;
using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>Supplies the latest valid configuration from the server, or else the values of the fallback file, or else no values.</summary>
/// <remarks>A change flows one way: <see cref="ApplyAsync"/> publishes it, the listeners are notified, and <see cref="OnPublished"/> gets the result.</remarks>
internal abstract class StoredProvider : SnapshotProvider, IDisposable
{
    private readonly ConfigurationKeys _keys;
    private readonly ChangeWorker _worker;
    private readonly DeletionRun _deletions;
    private readonly FallbackWriter _fallbackWriter;

    /// <summary>Guards the state and the fallback file. Listeners and setup code never run under it.</summary>
    private readonly Lock _gate = new();
    private readonly List<string> _changed = [];
    private volatile ConfigurationState _state = new();
    private SourceProgress _progress;
    private OpenSource? _open;
    private bool _mustNotify;

    protected StoredProvider(SourceSettings settings, IConfigurationRoot? owner)
    {
        (Settings, Log, Earlier) = (settings, new(settings.Root.Value), new(this, owner));
        _keys = new(settings.Subtrees, settings.Layout, problem => ConfigurationLog.LogIgnored(Log.Logger, settings.Root.Value, problem));
        _worker = new(Settle, settings, Log);
        _deletions = new(settings.Time);
        _fallbackWriter = new(settings.Time);
        _progress = SourceProgress.Before(settings);
    }

    public SourceSettings Settings { get; }

    public ConfigurationLog Log { get; }

    public EarlierSources Earlier { get; }

    public ValueHistory History { get; } = new();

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
    public bool IsStale => _state.Failure is not null || Loader is { HadNoQuorum: true };

    /// <summary>Null until <see cref="Open"/>.</summary>
    protected ConfigurationLoader? Loader => _open?.Loader;

    /// <summary>Whether the caller is part of a change, and therefore sees the current values.</summary>
    protected bool IsInChange => ChangeWorker.IsCurrentThread || _gate.IsHeldByCurrentThread;

    public override bool TryGet(string key, out string? value)
    {
        if (base.TryGet(key, out value))
            return true;
        if (!Earlier.TryReplace(key, out value))
            return false;
        if (value is null)
            Earlier.RefuseHarmfulRead(key);
        return true;
    }

    public override void Set(string key, string? value)
    {
        if (_state.HasStarted && !Presets.Keys.ContainsKey(key))
            base.Set(key, value);
        else
            Presets = Presets.With(key, value);
    }

    public override IEnumerable<string> GetChildKeys(IEnumerable<string> earlierKeys, string? parentPath)
    {
        if (parentPath is not null)
            Earlier.RefuseHarmfulRead(parentPath);
        return base.GetChildKeys(Earlier.Remaining(earlierKeys, parentPath), parentPath);
    }

    public virtual void Dispose()
    {
        Loader?.Dispose();
        _fallbackWriter.Dispose();
        Earlier.Copies?.Dispose();
    }

    public Task ApplyAsync(SubtreeChanges changes)
    {
        lock (_gate)
        {
            _deletions.Record(_keys.Apply(changes), Values, _state.Saved ?? FileValues);
            _progress = _progress.After(changes, Settings);
            ConfigurationRules rules = CurrentRules();
            if (!_keys.HasRoot && _deletions.Before is { } before)
            {
                ConfigurationState restored = State.UndoingDeletions(before.InEffect, before.Saved, rules);
                MoveTo(restored, notify: restored.Values != Values);
            }

            string[] changed = ChangedKeys();
            ConfigurationState next = State.After(
                new(_keys.Values, changed.Length > 0, _keys.HasRoot, _keys.HasOnlyEmptyRoots, _keys.Error) { IsEmptied = _keys.HasUsedRoot },
                rules with { Validate = values => Earlier.ConflictIn(values, changed) ?? rules.Validate(values) });
            if (next.Failure is { } failure)
                Reject(new(failure, next.IsRootLost || _keys.Error is not null ? null : changed));
            else
                Accept(Array.FindAll(changed, key => Values.Keys.ContainsKey(key) || _keys.Values.Keys.ContainsKey(key)));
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

            // An outage says nothing about the znodes.
            if (exception is ZnodeNotFoundException or AccessDeniedException or InvalidDataException)
                Reject(new(exception, ReadFailed: true));
            else
                Log.Failed(exception);
        }

        RequestReview(notify: false);
    }

    /// <summary>Calls <see cref="OnPublished"/> with the current state, and waits for that.</summary>
    public void Review() => _worker.Run();

    public void RequestReview(bool notify)
    {
        if (notify)
            Volatile.Write(ref _mustNotify, true);
        _ = _worker.RunAsync();
    }

    /// <summary>Runs after the listeners, one call at a time.</summary>
    protected abstract void OnPublished(SourceSnapshot snapshot);

    protected abstract void OnFirstLoad(bool hasRoot, int keys);

    /// <summary>Reads the fallback file, and returns the loader.</summary>
    protected ConfigurationLoader Open(SourceAccess access, ConfigurationRules rules, Func<ICoordinationClient> createClient)
    {
        FallbackFile? file = access.Fallback is var (path, owner) ? new(path, Log, owner) : null;
        FileValues = file?.TryRead() is { } entries ? ConfigurationValues.From(entries) : null;

        // The other sources may have changed since the file was written.
        if (FileValues is { } saved && Earlier.ConflictIn(saved, saved.Keys.Keys) is { } conflict)
        {
            ConfigurationLog.LogFallbackFailed(Log.Logger, access.Fallback!.Value.Path, conflict);
            FileValues = null;
        }

        _open = new(access, rules, access.MayWrite ? file : null, new(this, access.Client, createClient));
        return _open.Loader;
    }

    /// <summary>Ends the first load.</summary>
    /// <param name="withoutValues">Is called if the server has supplied no values, and returns why. It throws to refuse the start.</param>
    protected void FinishStart(Func<Exception> withoutValues)
    {
        lock (_gate)
        {
            if (!IsLoaded)
                MoveTo(State.FallingBack(FileValues, withoutValues()), notify: true);
            MoveTo(State with { HasStarted = true });
        }
    }

    /// <summary>Discards the values of the first load.</summary>
    protected void Discard(Exception failure, SourceRejection rejection)
    {
        lock (_gate)
        {
            _progress = _progress.Rejecting(rejection);
            MoveTo(State.FallingBack(file: null, failure), notify: true);
        }
    }

    /// <summary>Records what became of published values.</summary>
    /// <returns>False if the snapshot is out of date. Another one then follows.</returns>
    protected bool Conclude(SourceSnapshot snapshot, bool isApplied, bool saves)
    {
        lock (_gate)
        {
            if (!ReferenceEquals(snapshot.State, _state) || _mustNotify)
                return false;
            if (isApplied && !IsStale)
                History.Record(Values, _progress.Zxid);

            // A source that needs a file to start in an outage gets one, even if it has no values.
            if (saves)
                MoveTo((State with { Saved = _state.Saved ?? (_open?.Rules.IsOptional == false && FileValues is null ? _state.Unsaved : null) }).Approving());
            return true;
        }
    }

    private ConfigurationRules CurrentRules()
    {
        ConfigurationRules rules = _open!.Rules;
        if (_keys.HasRoot || _state.HasStarted)
            return rules;

        // A test can store its values only after its server has started.
        if (_open.Access.HasTemporaryServer)
            return rules with { Validate = static _ => null };

        return HasValuesInFile ? rules with { RequiresRoot = true } : rules;
    }

    private string[] ChangedKeys() =>
        [.. Values == _state.Accepted ? _keys.Touched.Where(key => Values.Differs(_keys.Values, key)) : _keys.Values.KeysThatDiffer(Values)];

    private void Reject(SourceRejection rejection)
    {
        Log.Failed(rejection.Error);
        _progress = _progress.Rejecting(rejection);
    }

    private void Accept(string[] changed)
    {
        _keys.Touched.Clear();
        Log.Recovered();
        if (IsLoaded)
            Presets = changed.Aggregate(Presets, static (presets, key) => presets.Without(key));
        else
            OnFirstLoad(_keys.HasRoot, _keys.Values.Keys.Count);
        if (changed.Length == 0 || !_state.HasStarted)
            return;

        _changed.AddRange(changed);
        ConfigurationLog.LogChanged(Log.Logger, Settings.Root.Value, new ConfigurationChanges(Settings.IsSecret).Describe(changed, _keys.Values.Keys));
    }

    private void Settle()
    {
        SourceSnapshot snapshot;
        bool notifies;
        lock (_gate)
        {
            // A change in another source can end the conflict for which a list was rejected.
            if (_progress.Rejection is { Keys: { } keys, Error: { InnerException: null } conflict } && _state.Failure == conflict
                && Earlier.ConflictIn(_keys.Values, keys) is null)
            {
                _ = ApplyAsync(new(new Dictionary<ZnodePath, Znode?>(), IsComplete: false));
            }

            (snapshot, notifies) = (new(_state, Values, _progress, _keys.HasRoot, [.. _changed]), Interlocked.Exchange(ref _mustNotify, false));
            _changed.Clear();
        }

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
                ConfigurationLog.LogListenerThrew(Log.Logger, Settings.Root.Value, e);
            ListenerError = e;
        }

        OnPublished(snapshot);
    }

    /// <summary>Puts a state into effect. The next run of the worker notifies the listeners.</summary>
    private void MoveTo(ConfigurationState next, bool notify = false)
    {
        bool isInFile = next.Saved == _state.Saved;
        (_state, Values) = (next, next.Values);
        if (next.Saved is { } saved && !isInFile && _open?.File is { } file)
            _fallbackWriter.Save(file, saved, next.IsEmptied);
        if (notify)
            _mustNotify = true;
    }

    /// <param name="File">The file to write, or null.</param>
    private sealed record OpenSource(SourceAccess Access, ConfigurationRules Rules, FallbackFile? File, ConfigurationLoader Loader);
}

/// <summary>A provider's state when it notified its listeners.</summary>
/// <param name="Changed">The keys that have changed since the previous snapshot, after the start.</param>
internal sealed record SourceSnapshot(ConfigurationState State, ConfigurationValues Values, SourceProgress Progress, bool HasRoot, string[] Changed);
