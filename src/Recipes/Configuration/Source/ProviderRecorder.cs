using System.Runtime.CompilerServices;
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
    /// <summary>The providers of each builder's current build, by index. A source can build the earlier ones again in a builder of its own.</summary>
    private static readonly ConditionalWeakTable<IConfigurationBuilder, Dictionary<int, IConfigurationProvider>> Recorded = [];

    [field: ThreadStatic]
    private static bool IsRecording { get; set; }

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
    public static IConfigurationProvider? ProviderAt(IConfigurationBuilder builder, int index) =>
        builder.Sources.Take(index + 1).OfType<ProviderRecorder>().Any() ? Recorded.GetOrCreateValue(builder).GetValueOrDefault(index) : null;

    /// <summary>Lets the source that is being built act as a recorder.</summary>
    /// <returns>The providers by index, which are complete once the builder has built all sources.</returns>
    public static IReadOnlyDictionary<int, IConfigurationProvider> RecordAfter(IConfigurationBuilder builder, int index)
    {
        // A later source can build the earlier ones again, and must then find itself in the list.
        if (!IsRecording && builder.Sources is List<IConfigurationSource> sources)
            Record(builder, sources, [], index);
        return Recorded.GetOrCreateValue(builder);
    }

    public IConfigurationProvider Build(IConfigurationBuilder builder)
    {
        var provider = new NoKeys();
        if (builder.Sources is List<IConfigurationSource> sources && sources.IndexOf(this) is >= 0 and var index)
            Record(builder, sources, new() { [index] = provider }, index);
        return provider;
    }

    private static void Record(IConfigurationBuilder builder, List<IConfigurationSource> sources, Dictionary<int, IConfigurationProvider> providers, int last)
    {
        Recorded.AddOrUpdate(builder, providers);
        if (last + 1 < sources.Count)
            CollectionsMarshal.AsSpan(sources)[last + 1] = new StandIn(sources, providers, sources[last + 1]);
    }

    private sealed class NoKeys : ConfigurationProvider
    {
        public override string ToString() => nameof(ProviderRecorder);
    }

    private sealed class StandIn(List<IConfigurationSource> sources, Dictionary<int, IConfigurationProvider> providers, IConfigurationSource source)
        : IConfigurationSource
    {
        public IConfigurationProvider Build(IConfigurationBuilder builder)
        {
            int index = sources.IndexOf(this);
            if (index < 0)
                return source.Build(builder);

            CollectionsMarshal.AsSpan(sources)[index] = source;
            (bool wasRecording, IsRecording) = (IsRecording, true);
            try
            {
                providers[index] = source.Build(builder);
            }
            finally
            {
                IsRecording = wasRecording;
            }

            Record(builder, sources, providers, index);
            return providers[index];
        }
    }
}
