using System.CommandLine;
using System.Reflection;
using System.Runtime.Loader;

namespace Coordination.Bench.Targets;

/// <summary>
/// The current SDK or a released one. A release is loaded with a second copy of the benchmark, so that both can take turns on the same servers.
/// </summary>
internal sealed class SdkBuild
{
    private readonly string? _release;
    private readonly Assembly _benchmark = typeof(SdkBuild).Assembly;

    private SdkBuild(string? release)
    {
        _release = release;
        if (release is not null)
            _benchmark = new ReleaseContext(FolderOf(release)).LoadFromAssemblyPath(_benchmark.Location);
    }

    public bool IsCurrent => _release is null;

    /// <param name="project">The integration that the command needs from the release.</param>
    public static Option<string?> BesideOption(string project = "Caching")
    {
        var option = new Option<string?>("--beside") { Description = "Also measure this release of the SDK, such as 0.11.0." };
        option.Validators.Add(result =>
        {
            if (result.GetValueOrDefault<string?>() is { } release && !File.Exists(Path.Combine(FolderOf(release), project, $"Coordination.{project}.dll")))
                result.AddError($"Release {release} is not built. To build the latest one, run eng/build-release.sh {project}.");
        });
        return option;
    }

    public static Option<string?> BesideServerOption() => new("--beside-server")
    {
        Description = "The program of the standalone server for the SDK of --beside. The default is the current build.",
    };

    public static SdkBuild[] CurrentAnd(string? release) => release is null ? [new(null)] : [new(null), new(release)];

    public string NameOn(string servers) => IsCurrent ? servers : $"{servers}, SDK {_release}";

    /// <summary>Returns a static method as it runs on this SDK. Its signature must have no type of the SDK or the benchmark.</summary>
    public T Bind<T>(T method)
        where T : Delegate => ((MethodInfo)_benchmark.ManifestModule.ResolveMethod(method.Method.MetadataToken)!).CreateDelegate<T>();

    private static string FolderOf(string release) => Path.Combine(KnownServers.RepositoryRoot(), "artifacts", "release", release);

    private sealed class ReleaseContext(string folder) : AssemblyLoadContext
    {
        // An integration's folder also has the libraries that it is built on.
        private static readonly string[] Projects = ["Caching", "AspNetCore"];

        protected override Assembly? Load(AssemblyName assemblyName) => assemblyName.Name!.StartsWith("Coordination.", StringComparison.Ordinal)
            ? LoadFromAssemblyPath(Projects.Select(project => Path.Combine(folder, project, $"{assemblyName.Name}.dll")).First(File.Exists))
            : null;
    }
}
