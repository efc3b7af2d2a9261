using System.Runtime.InteropServices;
using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>A source without keys that records the providers that a plain builder builds from the sources after it.</summary>
/// <remarks>
/// Applications look for a source by its type, so no source stays wrapped. A stand-in takes the next place in the builder's list, and gives the
/// place back when the builder reaches it. It writes through a span, because the indexer would end the builder's enumeration.
/// </remarks>
internal sealed class ProviderRecorder : IConfigurationSource
{
    private readonly Dictionary<int, IConfigurationProvider> _providers = [];

    /// <summary>Puts the builder's only recorder before the first source that needs it, if there is one.</summary>
    public static void AddTo(IConfigurationBuilder builder, Func<IConfigurationSource, bool> needsRecorder)
    {
        if (builder.Sources is not List<IConfigurationSource> sources)
            return;

        sources.RemoveAll(static source => source is ProviderRecorder);
        if (sources.FindIndex(needsRecorder.Invoke) is >= 0 and var first)
            sources.Insert(first, new ProviderRecorder());
    }

    /// <summary>Returns the provider that the current build has made from the source at an index, or null.</summary>
    public IConfigurationProvider? ProviderAt(int index) => _providers.GetValueOrDefault(index);

    public IConfigurationProvider Build(IConfigurationBuilder builder)
    {
        _providers.Clear();
        var provider = new NoKeys();
        if (builder.Sources is List<IConfigurationSource> sources && sources.IndexOf(this) is >= 0 and var index)
            Record(sources, index, provider);
        return provider;
    }

    private void Record(List<IConfigurationSource> sources, int index, IConfigurationProvider provider)
    {
        _providers[index] = provider;
        if (index + 1 < sources.Count)
            CollectionsMarshal.AsSpan(sources)[index + 1] = new StandIn(this, sources, sources[index + 1]);
    }

    private sealed class NoKeys : ConfigurationProvider
    {
        public override string ToString() => nameof(ProviderRecorder);
    }

    private sealed class StandIn(ProviderRecorder recorder, List<IConfigurationSource> sources, IConfigurationSource source) : IConfigurationSource
    {
        public IConfigurationProvider Build(IConfigurationBuilder builder)
        {
            int index = sources.IndexOf(this);
            if (index < 0)
                return source.Build(builder);

            CollectionsMarshal.AsSpan(sources)[index] = source;
            IConfigurationProvider provider = source.Build(builder);
            recorder.Record(sources, index, provider);
            return provider;
        }
    }
}
