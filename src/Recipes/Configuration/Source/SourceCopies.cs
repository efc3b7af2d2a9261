using System.Collections.Immutable;
using Coordination.Client;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Configuration.CommandLine;
using Microsoft.Extensions.Configuration.EnvironmentVariables;
using Microsoft.Extensions.Configuration.Memory;
using Microsoft.Extensions.FileProviders;
using Microsoft.Extensions.Primitives;

namespace Coordination.Recipes;

/// <summary>Stands in for the other providers of a plain configuration builder, which shows a source only the other sources.</summary>
/// <remarks>
/// Each local source is built a second time, and the copy loads whenever the application's provider does. A host that knows the real providers
/// ends the use of the copies.
/// </remarks>
internal sealed class SourceCopies : IDisposable
{
    private static readonly TimeSpan FileLoadTime = TimeSpan.FromSeconds(1);

    [ThreadStatic]
    private static bool _isLoadingCopy;

    private readonly IConfigurationSource[] _sources;
    private readonly IConfigurationProvider?[] _providers;
    private readonly int _position;
    private readonly StoredProvider _owner;
    private readonly List<IDisposable> _subscriptions = [];

    /// <summary>A copy loads just before the application's provider, which has the hidden keys of the old file until then.</summary>
    private ImmutableList<HashSet<string>> _recentlyHidden = [];

    /// <summary>Call it before the builder's providers load.</summary>
    /// <param name="position">The index of the owner's source.</param>
    public SourceCopies(IConfigurationBuilder builder, int position, StoredProvider owner)
    {
        (_sources, _position, _owner) = ([.. builder.Sources], position, owner);
        _providers = [.. _sources.Select(source => source switch
        {
            FileConfigurationSource file => CopyOfFile(file, builder),
            StreamConfigurationSource stream => CopyOfStream(stream, builder),
            ChainedConfigurationSource chained => ViewOf(chained, builder),
            _ => CanCopy(source) ? source.Build(builder) : null,
        })];
    }

    /// <summary>The copies and the stored providers, in their order.</summary>
    public IEnumerable<IConfigurationProvider> Providers => _providers.OfType<IConfigurationProvider>();

    /// <summary>Whether a source is local. Another one can change unobserved, or hand its latest provider to the application.</summary>
    public static bool CanCopy(IConfigurationSource source) => source is FileConfigurationSource or StreamConfigurationSource
        or ChainedConfigurationSource or MemoryConfigurationSource or EnvironmentVariablesConfigurationSource or CommandLineConfigurationSource;

    /// <summary>Follows a load of the builder's own providers.</summary>
    /// <param name="storedBy">Returns the provider that one of this library's sources has built last, or null for another source.</param>
    /// <returns>An earlier source whose provider has read its file without its file provider, or null.</returns>
    public IConfigurationSource? Load(Func<IConfigurationSource, StoredProvider?> storedBy)
    {
        for (int i = 0; i < _sources.Length; i++)
        {
            if (_providers[i] is null or StoredProvider)
                _providers[i] ??= storedBy(_sources[i]);
            else if (_sources[i] is not StreamConfigurationSource && (i > _position || _sources[i] is not FileConfigurationSource))
                LoadCopy(_providers[i]!);
        }

        return _sources.Take(_position).OfType<FileConfigurationSource>()
            .FirstOrDefault(file => !_subscriptions.OfType<ObservedFiles>().Any(files => files.Source == file && files.WasRead));
    }

    public bool WasHidden(string key) => _recentlyHidden is { IsEmpty: false } recent && recent.Any(keys => keys.Contains(key));

    public void Dispose() => _subscriptions.ForEach(static subscription => subscription.Dispose());

    private static void LoadCopy(IConfigurationProvider copy)
    {
        _isLoadingCopy = true;
        try
        {
            copy.Load();
        }
        catch (Exception)
        {
            // The application's provider reads the same content, and reports the error.
        }
        finally
        {
            _isLoadingCopy = false;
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
    private IConfigurationProvider CopyOfFile(FileConfigurationSource source, IConfigurationBuilder builder)
    {
        (bool reloads, source.ReloadOnChange) = (source.ReloadOnChange, false);
        IConfigurationProvider copy = source.Build(builder);
        source.ReloadOnChange = reloads;
        if (source.FileProvider is not null)
            _subscriptions.Add(new ObservedFiles(source, () => OnFileRead(copy)));
        return copy;
    }

    private IConfigurationProvider ViewOf(ChainedConfigurationSource source, IConfigurationBuilder builder)
    {
        IConfigurationProvider view = source.Build(builder);
        _subscriptions.Add(ChangeToken.OnChange(view.GetReloadToken, OnChanged));
        return view;
    }

    private void OnFileRead(IConfigurationProvider copy)
    {
        if (_owner.State.HasStarted && _owner.Values.HasLists)
            _ = KeepHiddenAsync();
        LoadCopy(copy);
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

    /// <summary>Reports when a source's provider is about to read its file.</summary>
    private sealed class ObservedFiles : IFileProvider, IDisposable
    {
        private readonly IFileProvider _files;
        private volatile Action? _beforeRead;

        public ObservedFiles(FileConfigurationSource source, Action beforeRead)
        {
            // A builder can be built several times.
            _files = source.FileProvider!;
            while (_files is ObservedFiles { _beforeRead: null } disposed)
                _files = disposed._files;
            (Source, _beforeRead, source.FileProvider) = (source, beforeRead, this);
        }

        public FileConfigurationSource Source { get; }

        public bool WasRead { get; private set; }

        public IFileInfo GetFileInfo(string subpath)
        {
            if (_isLoadingCopy)
                return _files.GetFileInfo(subpath);

            // The first read is that of a new provider, so it does not concern the copies of earlier builds.
            IFileProvider files = _files;
            while (!WasRead && files is ObservedFiles earlier && earlier.WasRead)
                files = earlier._files;
            WasRead = true;
            _beforeRead?.Invoke();
            return files.GetFileInfo(subpath);
        }

        public IDirectoryContents GetDirectoryContents(string subpath) => _files.GetDirectoryContents(subpath);

        public IChangeToken Watch(string filter) => _files.Watch(filter);

        public void Dispose()
        {
            _beforeRead = null;
            if (Source.FileProvider == this)
                Source.FileProvider = _files;
        }
    }
}
