using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.FileProviders;
using Microsoft.Extensions.Primitives;

namespace Coordination.Recipes;

/// <summary>Takes the place of a source's file provider, and reports when the source's configuration provider is about to read its file.</summary>
/// <remarks>It has the type of the file provider that it replaces, because applications cast it to read the root.</remarks>
internal sealed class ObservedFiles : PhysicalFileProvider, IFileProvider
{
    private readonly PhysicalFileProvider _files;
    private volatile Action? _beforeRead;

    private ObservedFiles(FileConfigurationSource source, PhysicalFileProvider files, Action beforeRead)
        : base(files.Root)
    {
        // A builder can be built several times.
        while (files is ObservedFiles { _beforeRead: null } stopped)
            files = stopped._files;
        (_files, Source, _beforeRead, source.FileProvider) = (files, source, beforeRead, this);
    }

    /// <summary>While this is set, the current thread's reads are not reported.</summary>
    [field: ThreadStatic]
    public static bool IsUnobserved { get; set; }

    public FileConfigurationSource Source { get; }

    public bool WasRead { get; private set; }

    public static bool CanReplace(IFileProvider? files) => files is ObservedFiles || files?.GetType() == typeof(PhysicalFileProvider);

    /// <returns>Null if the source has a file provider of another type, or its folder no longer exists.</returns>
    public static ObservedFiles? TryInstall(FileConfigurationSource source, Action beforeRead) =>
        source.FileProvider is PhysicalFileProvider files && CanReplace(files) && Directory.Exists(files.Root) ? new(source, files, beforeRead) : null;

    public void Stop()
    {
        _beforeRead = null;
        if (Source.FileProvider == this)
            Source.FileProvider = _files;
    }

    IFileInfo IFileProvider.GetFileInfo(string subpath)
    {
        if (IsUnobserved)
            return ((IFileProvider)_files).GetFileInfo(subpath);

        // The first read is that of a new provider, so it does not concern the copies of earlier builds.
        PhysicalFileProvider files = _files;
        while (!WasRead && files is ObservedFiles earlier && earlier.WasRead)
            files = earlier._files;
        WasRead = true;
        _beforeRead?.Invoke();
        return ((IFileProvider)files).GetFileInfo(subpath);
    }

    IDirectoryContents IFileProvider.GetDirectoryContents(string subpath) => ((IFileProvider)_files).GetDirectoryContents(subpath);

    IChangeToken IFileProvider.Watch(string filter) => ((IFileProvider)_files).Watch(filter);

    protected override void Dispose(bool disposing)
    {
        if (disposing)
            _files.Dispose();
        base.Dispose(disposing);
    }
}
