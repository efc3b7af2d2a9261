using Coordination.Protocol;
using Coordination.Server.Storage;

namespace Coordination.Server.Configuration;

/// <summary>
/// Stores the member list of a server without a <c>zoo.cfg</c> in its data directory: the committed list in <c>ensemble.dynamic</c> and a
/// proposed one in <c>ensemble.dynamic.next</c>. Each file contains its version and is replaced atomically. If an operator empties the
/// first file, the list in the options applies again.
/// </summary>
internal sealed class EnsembleFile(IDisk disk, string dataDirectory) : IConfigurationStore
{
    public const string Name = "ensemble.dynamic";

    public string Path { get; } = System.IO.Path.Combine(System.IO.Path.GetFullPath(dataDirectory), Name);

    public string NextPath => Path + ".next";

    /// <summary>Whether an operator has emptied <c>ensemble.dynamic</c>, which discards the committed list.</summary>
    public bool IsEmptied => SmallFile.TryRead(disk, Path) is { } text && string.IsNullOrWhiteSpace(text);

    /// <summary>Reads the committed list, or returns null if there is none.</summary>
    /// <exception cref="DataDirectoryException">The file is not a member list.</exception>
    public QuorumConfiguration? ReadCommitted() => IsEmptied ? null : DynamicConfigurationFiles.ReadWhole(disk, Path);

    /// <summary>Reads the proposed list, or returns null if there is none.</summary>
    /// <exception cref="DataDirectoryException">The file is not a member list.</exception>
    public QuorumConfiguration? ReadProposed() => DynamicConfigurationFiles.ReadWhole(disk, NextPath);

    /// <summary>Discards both lists, so that the options apply until a list is committed.</summary>
    public void Empty()
    {
        ForgetProposed();
        SmallFile.Replace(disk, Path + DynamicConfigurationFiles.UnfinishedSuffix, Path, "\n");
    }

    /// <inheritdoc/>
    public void KeepProposed(QuorumConfiguration configuration) => Replace(NextPath, configuration);

    /// <inheritdoc/>
    public void KeepCommitted(QuorumConfiguration configuration)
    {
        // A crash between saving this file and deleting the proposed list is harmless: startup ignores a proposed list that is not newer.
        Replace(Path, configuration);
        if (ReadProposed() is { } next && next.Version <= configuration.Version)
            ForgetProposed();
    }

    /// <inheritdoc/>
    public void ForgetProposed() => SmallFile.Remove(disk, NextPath);

    private void Replace(string path, QuorumConfiguration configuration) =>
        SmallFile.Replace(disk, path + DynamicConfigurationFiles.UnfinishedSuffix, path, configuration.ToFileText(withVersion: true));
}
