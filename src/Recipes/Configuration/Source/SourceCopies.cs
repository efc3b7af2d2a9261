using System.Collections.Immutable;
using Coordination.Client;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Configuration.CommandLine;
using Microsoft.Extensions.Configuration.EnvironmentVariables;
using Microsoft.Extensions.Configuration.Memory;
using Microsoft.Extensions.Primitives;

namespace Coordination.Recipes;

/// <summary>Stands in for the other providers of a plain configuration builder, which shows a source only the other sources.</summary>
/// <remarks>
/// A local source is built a second time, and the copy loads whenever the application's provider does. Another source is not, because its copy
/// could take over a refresh handle of the application, so it needs a <see cref="ProviderRecorder"/>. A host that knows the real providers ends
/// the use of the copies.
/// </remarks>
internal sealed class SourceCopies : IDisposable
{
    private static readonly TimeSpan FileLoadTime = TimeSpan.FromSeconds(1);

    private readonly IConfigurationSource[] _sources;
    private readonly IConfigurationProvider?[] _providers;
    private readonly int _position;
    private readonly StoredProvider _owner;
    private readonly IReadOnlyDictionary<int, IConfigurationProvider>? _recordedLater;
    private readonly List<IDisposable> _subscriptions = [];
    private readonly List<ObservedFiles> _observed = [];

    /// <summary>The providers that show the application's own values, and so need no load.</summary>
    private readonly List<IConfigurationProvider> _real = [];

    /// <summary>A copy loads just before the application's provider, which has the hidden keys of the old file until then.</summary>
    private ImmutableList<HashSet<string>> _recentlyHidden = [];

    /// <summary>Call it before the builder's providers load.</summary>
    /// <param name="position">The index of the owner's source.</param>
    public SourceCopies(IConfigurationBuilder builder, int position, StoredProvider owner)
    {
        (_sources, _position, _owner) = ([.. builder.Sources], position, owner);
        _providers = [.. _sources.Select((source, i) => source switch
        {
            _ when i < position && ProviderRecorder.ProviderAt(builder, i) is { } real => real as StoredProvider ?? Watch(real),
            _ when FolderCopy.Suits(source) => CopyOfFolder(source, builder),
            _ when i > position && !HasSureCopy(source, builder) => null,
            FileConfigurationSource file => CopyOfFile(file, builder),
            StreamConfigurationSource stream => CopyOfStream(stream, builder),
            ChainedConfigurationSource => Watch(source.Build(builder)),
            _ => HasSureCopy(source, builder) ? source.Build(builder) : null,
        })];
        if (_providers.Skip(position + 1).Contains(null))
            _recordedLater = ProviderRecorder.RecordAfter(builder, position);
    }

    /// <summary>The copies, the recorded providers and the stored providers, in their order.</summary>
    public IEnumerable<IConfigurationProvider> Providers => _providers.OfType<IConfigurationProvider>();

    /// <summary>Whether an earlier source has neither a copy nor a recorded provider.</summary>
    public bool HasUnknown { get; private set; }

    /// <summary>Whether a source is one of .NET's local ones, and changes only where its copy can follow.</summary>
    public static bool HasSureCopy(IConfigurationSource source, IConfigurationBuilder builder) => source is FileConfigurationSource file
        ? file.GetType().Namespace?.StartsWith(typeof(FileConfigurationSource).Namespace + ".", StringComparison.Ordinal) == true
            && (!file.ReloadOnChange || ObservedFiles.CanReplace(file.FileProvider ?? builder.GetFileProvider()))
        : source is StreamConfigurationSource or ChainedConfigurationSource or MemoryConfigurationSource or EnvironmentVariablesConfigurationSource
            or CommandLineConfigurationSource;

    /// <summary>Follows a load of the builder's own providers.</summary>
    /// <param name="storedBy">Returns the provider that one of this library's sources has built last, or null for another source.</param>
    public void Load(Func<IConfigurationSource, StoredProvider?> storedBy)
    {
        for (int i = 0; i < _sources.Length; i++)
        {
            ObservedFiles? files = i < _position ? _observed.Find(files => files.Source == _sources[i]) : null;
            if (_providers[i] is null or StoredProvider)
                _providers[i] ??= storedBy(_sources[i]) ?? (i > _position && _recordedLater?.GetValueOrDefault(i) is { } later ? Watch(later) : null);
            else if (files is { WasRead: false })
                _providers[i] = null; // The provider reads without its file provider.
            else if (files is null && !_real.Contains(_providers[i]!) && _sources[i] is not StreamConfigurationSource)
                LoadCopy(_providers[i]!);
        }

        HasUnknown = _providers.Take(_position).Contains(null);
    }

    public bool WasHidden(string key) => _recentlyHidden is { IsEmpty: false } recent && recent.Any(keys => keys.Contains(key));

    public void Dispose()
    {
        _subscriptions.ForEach(static subscription => subscription.Dispose());
        _observed.ForEach(static files => files.Stop());
    }

    /// <summary>Ignores errors. The application's provider reads the same content, and reports them.</summary>
    private static void LoadCopy(IConfigurationProvider copy)
    {
        FileConfigurationSource? source = (copy as FileConfigurationProvider)?.Source;
        Action<FileLoadExceptionContext>? handler = source?.OnLoadException;
        if (handler is not null)
            source!.OnLoadException = error => (error.Provider == copy ? null : handler)?.Invoke(error);
        ObservedFiles.IsUnobserved = true;
        try
        {
            copy.Load();
        }
        catch (Exception)
        {
            // The copy keeps its values.
        }
        finally
        {
            ObservedFiles.IsUnobserved = false;
            if (handler is not null)
                source!.OnLoadException = handler;
        }
    }

    /// <summary>A provider consumes its stream, so the copy gets another.</summary>
    private static IConfigurationProvider? CopyOfStream(StreamConfigurationSource source, IConfigurationBuilder builder)
    {
        if (source.Stream is not { CanRead: true } stream)
            return null;

        using var content = new MemoryStream();
        stream.CopyTo(content);
        source.Stream = new MemoryStream(content.ToArray());
        IConfigurationProvider copy = source.Build(builder);
        LoadCopy(copy);
        if (stream.CanSeek)
            stream.Seek(-content.Length, SeekOrigin.Current);
        source.Stream = stream.CanSeek ? stream : new MemoryStream(content.ToArray());
        return copy;
    }

    /// <summary>The copy does not watch the file, because it would then change before or after the application's provider.</summary>
    /// <returns>Null if the application's provider can reload unobserved.</returns>
    private IConfigurationProvider? CopyOfFile(FileConfigurationSource source, IConfigurationBuilder builder)
    {
        (bool reloads, source.ReloadOnChange) = (source.ReloadOnChange, false);
        IConfigurationProvider copy = source.Build(builder);
        source.ReloadOnChange = reloads;
        if (ObservedFiles.TryInstall(source, () => Follow(() => LoadCopy(copy))) is not { } files)
            return reloads || source.FileProvider is null ? null : copy;

        _observed.Add(files);
        return copy;
    }

    private FolderCopy CopyOfFolder(IConfigurationSource source, IConfigurationBuilder builder)
    {
        var copy = new FolderCopy(source.Build(builder));
        _subscriptions.AddRange(ChangeToken.OnChange(copy.Reader.GetReloadToken, () => Follow(copy.Update)), copy);
        return copy;
    }

    private IConfigurationProvider Watch(IConfigurationProvider real)
    {
        _real.Add(real);
        _subscriptions.Add(ChangeToken.OnChange(real.GetReloadToken, OnChanged));
        return real;
    }

    private void Follow(Action updateCopy)
    {
        if (_owner.State.HasStarted && _owner.Values.HasLists)
            _ = KeepHiddenAsync();
        updateCopy();
        OnChanged();
    }

    private async Task KeepHiddenAsync()
    {
        HashSet<string> keys;
        using (new SnapshotScope())
            keys = new(_owner.Values.Lists.SelectMany(_owner.Earlier.HiddenAt), StringComparer.OrdinalIgnoreCase);
        if (keys.Count == 0)
            return;

        ImmutableInterlocked.Update(ref _recentlyHidden, recent => recent.Add(keys));
        await LeaveContext.Now();
        await Task.Delay(FileLoadTime, _owner.Settings.Time);
        ImmutableInterlocked.Update(ref _recentlyHidden, recent => recent.Remove(keys));
        _owner.RequestReview(notify: true);
    }

    /// <summary>A change can hide other keys, or end the conflict for which a list was rejected.</summary>
    private void OnChanged()
    {
        if (_owner.State.HasStarted && (_owner.Values.HasLists || _owner.IsStale))
            _owner.RequestReview(notify: false);
    }
}
