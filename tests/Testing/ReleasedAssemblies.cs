using System.Reflection;
using System.Runtime.Loader;

namespace Coordination.Testing;

/// <summary>Loads a library of the latest release beside the current one. The two share all other dependencies.</summary>
public sealed class ReleasedAssemblies(string project)
{
    private Loader? _loader;

    public AssemblyLoadContext Context => LazyInitializer.EnsureInitialized(ref _loader, () => new(ReleasedBuild.FolderOf(project)));

    private sealed class Loader(string folder) : AssemblyLoadContext
    {
        protected override Assembly? Load(AssemblyName assemblyName) => assemblyName.Name!.StartsWith("Coordination.", StringComparison.Ordinal)
            ? LoadFromAssemblyPath(Path.Combine(folder, $"{assemblyName.Name}.dll"))
            : null;
    }
}
