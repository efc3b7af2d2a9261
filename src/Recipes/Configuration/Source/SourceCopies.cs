using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Primitives;

namespace Coordination.Recipes;

/// <summary>Stands in for the other providers of a plain configuration builder, which shows a source only the other sources.</summary>
/// <remarks>
/// Each source is built a second time. Earlier files and streams are read at once, because their content may not last. Any other source can be
/// remote, so it is read only when a whole list needs it. A host that knows the real providers ends the use of the copies.
/// </remarks>
internal sealed class SourceCopies : IDisposable
{
    private readonly IConfigurationBuilder _builder;
    private readonly IConfigurationSource[] _sources;
    private readonly IConfigurationProvider?[] _providers;
    private readonly int _position;
    private readonly StoredProvider _owner;
    private readonly List<IDisposable> _owned = [];
    private readonly Lock _lock = new();
    private volatile IConfigurationProvider[] _inUse = [];
    private bool _isDisposed;

    /// <summary>Call it before the builder's providers load.</summary>
    /// <param name="position">The index of the owner's source.</param>
    public SourceCopies(IConfigurationBuilder builder, int position, StoredProvider owner)
    {
        (_builder, _sources, _position, _owner) = (builder, [.. builder.Sources], position, owner);
        _providers = [.. _sources.Select(source => source is StreamConfigurationSource stream ? CopyOfStream(stream) : null)];
    }

    /// <summary>The copies and the stored providers, in their order. It is empty until <see cref="Read"/>.</summary>
    public IReadOnlyList<IConfigurationProvider> Providers => _inUse;

    /// <summary>The providers of this library's sources, which need no copy.</summary>
    public IEnumerable<StoredProvider> Stored => _providers.OfType<StoredProvider>();

    /// <summary>Follows a load of the builder's own providers.</summary>
    /// <param name="storedBy">Returns the provider that one of this library's sources has built last, or null for another source.</param>
    public void Load(Func<IConfigurationSource, StoredProvider?> storedBy)
    {
        lock (_lock)
        {
            for (int i = 0; i < _sources.Length; i++)
            {
                if (_providers[i] is null)
                    _providers[i] = i < _position && _sources[i] is FileConfigurationSource ? TryCopy(_sources[i]) : storedBy(_sources[i]);
                else if (_providers[i] is { } copy and not (StoredProvider or StreamConfigurationProvider))
                    copy.Load();
            }
        }
    }

    /// <summary>Reads the earlier sources that have no copy yet, and optionally the later ones.</summary>
    public void Read(bool includesLater)
    {
        lock (_lock)
        {
            for (int i = 0; i < (includesLater ? _sources.Length : _position) && !_isDisposed; i++)
                _providers[i] ??= _sources[i] is StreamConfigurationSource ? null : TryCopy(_sources[i]);
            _inUse = [.. _providers.OfType<IConfigurationProvider>()];
        }
    }

    public void Dispose() => DisposeExcept([]);

    /// <param name="inUse">The application's providers. A source can return the same one each time.</param>
    public void DisposeExcept(IEnumerable<IConfigurationProvider> inUse)
    {
        lock (_lock)
        {
            _isDisposed = true;
            foreach (IDisposable owned in _owned.Except(inUse.OfType<IDisposable>()))
                owned.Dispose();
            _owned.Clear();
        }
    }

    /// <summary>A source that cannot be read is no evidence against a list, so it is left out until the next change.</summary>
    private IConfigurationProvider? TryCopy(IConfigurationSource source)
    {
        try
        {
            // A chained provider is only a view, and would dispose the configuration that it shows.
            IConfigurationProvider copy = source.Build(_builder);
            if (copy is IDisposable disposable and not ChainedConfigurationProvider)
                _owned.Add(disposable);
            copy.Load();
            _owned.Add(ChangeToken.OnChange(copy.GetReloadToken, OnChanged));
            return copy;
        }
        catch (Exception e)
        {
            ConfigurationLog.LogWarning(_owner.Log.Logger, _owner.Settings.Root.Value, OneLine(
                $"Its lists are not compared with {source.GetType().Name}, which could not be read a second time. "
                + $"A ConfigurationManager needs no second read. The error was: {e.Message}"));
            return null;
        }
    }

    /// <summary>A provider consumes its stream, so the copy gets another.</summary>
    private IConfigurationProvider? CopyOfStream(StreamConfigurationSource source)
    {
        if (source.Stream is not { CanRead: true } stream)
            return null;

        using var content = new MemoryStream();
        stream.CopyTo(content);
        source.Stream = new MemoryStream(content.ToArray());
        IConfigurationProvider? copy = TryCopy(source);
        if (stream.CanSeek)
            stream.Seek(-content.Length, SeekOrigin.Current);
        source.Stream = stream.CanSeek ? stream : new MemoryStream(content.ToArray());
        return copy;
    }

    /// <summary>The listeners may have read a list before the copy of its source had changed.</summary>
    private void OnChanged()
    {
        if (_owner.State.HasStarted && (_owner.Values.HasLists || _owner.IsStale))
            _owner.RequestReview(notify: _owner.Values.HasLists);
    }
}
