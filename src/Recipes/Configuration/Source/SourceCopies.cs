using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Primitives;

namespace Coordination.Recipes;

/// <summary>Stands in for the other providers of a plain configuration builder, which shows a source only the other sources.</summary>
/// <remarks>
/// Each earlier source is built a second time. Files and streams are read at once, because their content may not last. Any other source can be
/// remote, so it is read only when a whole list is stored.
/// </remarks>
internal sealed class SourceCopies : IDisposable
{
    private readonly IConfigurationBuilder _builder;
    private readonly IConfigurationSource[] _sources;
    private readonly IConfigurationProvider?[] _providers;
    private readonly int _position;
    private readonly Action _changed;
    private readonly List<IDisposable> _owned = [];
    private readonly Lock _lock = new();
    private volatile IConfigurationProvider[] _complete = [];

    /// <summary>Call it before the builder's providers load.</summary>
    /// <param name="position">The index of the source that needs the copies.</param>
    /// <param name="changed">Is called when a copy has changed.</param>
    public SourceCopies(IConfigurationBuilder builder, int position, Action changed)
    {
        (_builder, _sources, _position, _changed) = (builder, [.. builder.Sources], position, changed);
        _providers = [.. _sources.Select((source, i) => i < position && source is StreamConfigurationSource stream ? CopyOfStream(stream) : null)];
    }

    /// <summary>The earlier providers and all stored ones, in their order. It is empty until <see cref="Complete"/> succeeds.</summary>
    public IReadOnlyList<IConfigurationProvider> Providers => _complete;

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
                    _providers[i] = i < _position && _sources[i] is FileConfigurationSource ? CopyOf(_sources[i]) : storedBy(_sources[i]);
                else if (_providers[i] is { } copy and not (StoredProvider or StreamConfigurationProvider))
                    copy.Load();
            }
        }
    }

    /// <summary>Reads the remaining earlier sources.</summary>
    /// <returns>Why one of them could not be read, or null.</returns>
    public InvalidDataException? Complete()
    {
        lock (_lock)
        {
            for (int i = 0; i < _position; i++)
            {
                try
                {
                    _providers[i] ??= CopyOf(_sources[i]);
                }
                catch (Exception e)
                {
                    return new(OneLine($"A stored list must be compared with {_sources[i].GetType().Name}, which could not be read a second time: "
                        + $"{e.Message} A ConfigurationManager, unlike a ConfigurationBuilder, needs no second read."));
                }
            }

            _complete = [.. _providers.OfType<IConfigurationProvider>()];
            return null;
        }
    }

    public void Dispose()
    {
        lock (_lock)
            _owned.ForEach(static owned => owned.Dispose());
    }

    private IConfigurationProvider CopyOf(IConfigurationSource source)
    {
        IConfigurationProvider copy = source.Build(_builder);
        if (copy is IDisposable disposable)
            _owned.Add(disposable);
        copy.Load();
        _owned.Add(ChangeToken.OnChange(copy.GetReloadToken, _changed));
        return copy;
    }

    /// <summary>A provider consumes its source's stream, so the source gets a new one for each.</summary>
    private IConfigurationProvider? CopyOfStream(StreamConfigurationSource source)
    {
        if (source.Stream is not { CanRead: true } stream)
            return null;

        using var content = new MemoryStream();
        using (stream)
            stream.CopyTo(content);
        source.Stream = new MemoryStream(content.ToArray());
        IConfigurationProvider copy = CopyOf(source);
        source.Stream = new MemoryStream(content.ToArray());
        return copy;
    }
}
