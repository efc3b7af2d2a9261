using Coordination.Client;
using Coordination.Protocol;
using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>Decides which snapshot is in effect: the server's latest acceptable one, the fallback file's, or none.</summary>
internal sealed class CoordinationConfigurationProvider : SnapshotProvider, IDisposable
{
    private readonly ZnodePath _root;
    private readonly ConfigurationKeys _keys;
    private readonly ConfigurationChanges _changes;
    private readonly ConfigurationLoader _loader;
    private readonly FallbackFile? _fallback;

    /// <summary>Held while values are replaced, announced and saved.</summary>
    private readonly Lock _gate = new();

    /// <summary>The latest snapshot that was accepted from the server.</summary>
    private volatile ConfigurationValues? _accepted;
    private volatile Exception? _failure;
    private volatile bool _started;
    private bool _isUnsaved;

    /// <summary>Whether the server or the fallback file supplied any key. The application can also set keys, which do not count.</summary>
    private bool _hasLoadedKeys;

    public CoordinationConfigurationProvider(CoordinationConfigurationSource source)
    {
        Source = source;
        ZnodePath[] roots = ConfigurationRoots.PathsOf(source);
        _root = source.Root;
        _keys = new(roots, source.Layout, problem => Log.Ignored(source.Root, problem));
        _changes = new(source.IsSecret);
        _loader = new(source, roots, this);
        _fallback = source.FallbackFile is { } file ? new(file, Log) : null;
    }

    public CoordinationConfigurationSource Source { get; }

    /// <summary>The log entries, buffered until a logger is attached.</summary>
    public ConfigurationLog Log { get; } = new();

    /// <summary>Whether a snapshot from the server has been accepted.</summary>
    public bool IsLoaded => _accepted is not null;

    /// <summary>Whether the values in effect may not be the server's, because the latest load failed or was rejected.</summary>
    public bool IsStale => _failure is not null;

    /// <summary>Finds the providers of this type in a configuration, including chained configurations.</summary>
    /// <param name="configuration">The configuration, if there is one.</param>
    /// <returns>The providers.</returns>
    public static IEnumerable<CoordinationConfigurationProvider> FindIn(IConfiguration? configuration) =>
        (configuration as IConfigurationRoot)?.Providers.SelectMany(static provider => provider switch
        {
            CoordinationConfigurationProvider found => [found],
            ChainedConfigurationProvider chained => FindIn(chained.Configuration),
            _ => [],
        }) ?? [];

    /// <summary>Loads the current values. Blocks for at most the connect timeout.</summary>
    public override void Load()
    {
        // A source that uses the host's client loads when the host is built. A change listener already sees the current values.
        if (Source is { UsesHostClient: true, HostClient: null } || _gate.IsHeldByCurrentThread)
            return;

        bool answered = _loader.Load();
        lock (_gate)
        {
            if (!_started && !IsLoaded)
                StartWithout(answered ? _failure : null);
            else if (_started && !answered)
                Fail(new TimeoutException(CauseOf(failure: null)));
            _started = true;
        }
    }

    public void Dispose() => _loader.Dispose();

    public override string ToString() => $"{nameof(CoordinationConfigurationProvider)} for {_root}";

    /// <summary>Puts a new state of the znodes into effect, unless it is rejected. A rejection keeps all current values.</summary>
    /// <param name="changes">The changes since the previous call.</param>
    public void Apply(SubtreeChanges changes)
    {
        lock (_gate)
        {
            _keys.Apply(changes);
            ConfigurationValues next = _keys.Values;
            IEnumerable<string> candidates = ReferenceEquals(Values, _accepted)
                ? _keys.Touched
                : next.Keys.Keys.Union(Values.Keys.Keys, StringComparer.OrdinalIgnoreCase);
            string[] changed = [.. candidates.Where(key => Values.Differs(next, key))];
            Exception? error = RootError();
            error ??= _keys.Error ?? (changed.Length > 0 || !IsLoaded ? Source.ValidationError(next) : null);
            if (error is not null)
                Fail(error);
            else
                Accept(next, changed);
        }
    }

    /// <summary>Records and logs why the server's values are not in effect.</summary>
    /// <param name="exception">The cause.</param>
    public void Fail(Exception exception)
    {
        _failure = exception;
        Log.Failed(_root.Value, exception);
    }

    /// <summary>Replaces values that the application rejected at startup with those of the fallback file, or none if that is allowed.</summary>
    /// <param name="reason">Why the values were rejected.</param>
    public void RejectFirstLoad(Exception reason)
    {
        lock (_gate)
        {
            if (IsLoaded && TryStartWithout(CauseOf(reason)))
                _failure = reason;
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
            Log.Loaded(_root.Value, accepted.Keys.Count);
            NotifyListeners();
        }
    }

    /// <summary>Writes the fallback file, if the values are the server's and the application accepts them.</summary>
    public void Save()
    {
        lock (_gate)
        {
            if (_fallback is null || !_isUnsaved || _accepted is not { } accepted || Source.CanSave?.Invoke() == false)
                return;
            _fallback.Write(accepted.Keys);
            _isUnsaved = false;
        }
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
    /// The root of a required source disappears only by mistake or through data loss, so the values are kept. A source of the host can start
    /// on an empty server, unless its fallback file shows that there used to be values.
    /// </summary>
    private ZnodeNotFoundException? RootError() =>
        _keys.HasRoot || Source.Optional || (Source.UsesHostClient && !_hasLoadedKeys && (_started || _fallback?.TryRead() is null))
            ? null
            : new ZnodeNotFoundException(_root);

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

    /// <summary>A value that cannot be bound makes a listener throw. The source must keep watching, or it would miss the correction.</summary>
    private void NotifyListeners()
    {
        try
        {
            OnReload();
        }
        catch (Exception e)
        {
            Log.ListenerThrew(_root.Value, e);
        }
    }
}
