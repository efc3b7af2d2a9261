using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>A copy of the source of <c>AddKeyPerFile</c>, whose values change only when its owner is ready for that.</summary>
/// <param name="reader">A second provider of the source. It watches the folder itself if the source reloads.</param>
internal sealed class FolderCopy(IConfigurationProvider reader) : ConfigurationProvider, IDisposable
{
    public IConfigurationProvider Reader => reader;

    /// <summary>The source's type is in a package that this library does not reference.</summary>
    public static bool Suits(IConfigurationSource source) =>
        source.GetType().FullName == "Microsoft.Extensions.Configuration.KeyPerFile.KeyPerFileConfigurationSource";

    public override void Load()
    {
        reader.Load();
        Update();
    }

    /// <summary>Takes the values that the reader has now.</summary>
    public void Update() => Data = reader.GetChildKeys([], parentPath: null).Distinct(StringComparer.OrdinalIgnoreCase)
        .SelectMany(name => EarlierSources.KeysAt(reader, name))
        .ToDictionary(static key => key, key => reader.TryGet(key, out string? value) ? value : null, StringComparer.OrdinalIgnoreCase);

    public void Dispose() => (reader as IDisposable)?.Dispose();
}
