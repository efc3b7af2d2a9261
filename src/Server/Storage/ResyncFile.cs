using System.Globalization;

namespace Coordination.Server.Storage;

/// <summary>
/// The file that marks a member's snapshots and logs as unusable. While it exists, the member does not read them and has no vote. Its first
/// line is the reason. During the installation of a leader's snapshot, its second line is the quarantine folder that the files move to.
/// </summary>
internal sealed class ResyncFile(IDisk disk, StorageOptions options)
{
    public const string Name = "needsResync";

    private readonly string _path = Path.Combine(options.SnapshotFiles, Name);

    /// <summary>Why the files are unusable; null if they are not marked.</summary>
    public string? Reason => Lines() is [var reason, ..] ? reason.Length > 0 ? reason : $"'{_path}' exists" : null;

    /// <summary>The number of the quarantine folder chosen for the unusable files, or null if none was chosen yet.</summary>
    public int? Slot => Lines() is [_, var text, ..] && int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int slot)
        ? slot
        : null;

    public void Write(string reason, int? slot = null) => SmallFile.Replace(
        disk,
        Path.Combine(options.SnapshotFiles, DataFileName.Unfinished(Name)),
        _path,
        string.Create(CultureInfo.InvariantCulture, $"{reason.ReplaceLineEndings(" ")}\n{slot}\n"));

    public void Remove() => SmallFile.Remove(disk, _path);

    private string[] Lines() => SmallFile.TryRead(disk, _path)?.Split('\n', StringSplitOptions.TrimEntries) ?? [];
}
