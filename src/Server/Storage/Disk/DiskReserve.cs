namespace Coordination.Server.Storage;

/// <summary>
/// Rejects client writes when free disk space falls below a threshold, the reserve. A write to a full disk is fatal, so the reserve keeps
/// space to open, close and expire sessions. Writes resume only when free space exceeds the reserve by a margin, so that a disk near the
/// threshold does not switch back and forth. Not thread-safe.
/// </summary>
/// <param name="options">The directories to monitor.</param>
/// <param name="bytes">The size of the reserve. Null means 5% of the file system, at most 1 GiB. With 0, writes are never rejected.</param>
internal sealed class DiskReserve(IDisk disk, StorageOptions options, long? bytes)
{
    private const long LargestByDefault = 1L << 30;
    private const int ShareByDefault = 20;
    private const int LargestShare = 16 << 20;

    /// <summary>Writes resume when free space exceeds the reserve by a margin of <c>reserve / MarginPart</c>.</summary>
    private const int MarginPart = 4;

    /// <summary>Writes are also rejected below this many free inodes, because each startup and snapshot creates a log file.</summary>
    private const int MinFreeFiles = 16;

    /// <summary>The minimum number of bytes that a snapshot must free to be worth writing.</summary>
    private const long MinGain = 1 << 20;

    /// <summary>
    /// A snapshot taken to free space must free at least <c>reserve / GainPart</c> bytes, or a busy server would take one at every check.
    /// </summary>
    private const int GainPart = 16;

    // The snapshot directory is first and the log directory is last.
    private readonly string[] _directories = [.. new[] { options.SnapshotFiles, options.LogFiles }.Distinct(StringComparer.Ordinal)];

    /// <summary>Whether client writes must be rejected.</summary>
    public bool IsReached { get; private set; }

    /// <summary>
    /// Whether free space is below the level at which writes resume. The server then deletes every file that it does not need.
    /// </summary>
    public bool IsShort { get; private set; }

    /// <summary>Whether new sessions are allowed. The last quarter of the reserve is kept for closing existing sessions.</summary>
    public bool HasSpaceForSessions { get; private set; } = true;

    public bool LacksFiles => FreeFiles < MinFreeFiles;

    /// <summary>The lowest number of free inodes among the directories, at the last check.</summary>
    public long FreeFiles { get; private set; } = long.MaxValue;

    /// <summary>The free bytes at the last check, in the directory with the least space above its reserve.</summary>
    public long Free { get; private set; }

    /// <summary>The size of the reserve: writes are rejected below this many free bytes.</summary>
    public long Mark { get; private set; }

    /// <summary>The free bytes above the reserve at the last check. Never negative.</summary>
    public long Available => Math.Max(0, Free - Mark);

    /// <summary>
    /// How many bytes of the reserve client writes may use while the members with free disk space are too few for a quorum, in case one is
    /// only restarting. It is at most a quarter of the reserve, unless the reserve is off.
    /// </summary>
    public int ShareForWrites => Mark == 0 ? LargestShare : (int)Math.Min(Mark / MarginPart, LargestShare);

    /// <summary>Measures the free space and updates the properties.</summary>
    /// <returns>Whether <see cref="IsReached"/> has changed.</returns>
    /// <exception cref="DiskException">The free space cannot be read.</exception>
    public bool Check()
    {
        long tightest = long.MaxValue;
        long files = long.MaxValue;
        foreach (string directory in _directories)
        {
            DiskSpace space = disk.Space(directory);
            long mark = MarkOf(space);
            files = Math.Min(files, space.FreeFiles);

            // Opening a session writes only to the log. The log directory comes last, so its value is the one that remains.
            HasSpaceForSessions = mark == 0 || (space.Free >= mark / MarginPart && space.FreeFiles >= MinFreeFiles / MarginPart);
            if (space.Free - mark >= tightest)
                continue;
            tightest = space.Free - mark;
            (Free, Mark) = (space.Free, mark);
        }

        FreeFiles = files;
        bool wasReached = IsReached;
        IsShort = Mark > 0 && (!IsEnough(Free) || files - MinFreeFiles < MinFreeFiles / MarginPart);
        IsReached = wasReached ? IsShort : Mark > 0 && (Free < Mark || LacksFiles);
        return wasReached != IsReached;
    }

    /// <summary>Checks whether a snapshot of <paramref name="length"/> bytes fits on the disk.</summary>
    /// <param name="freesSpace">
    /// Whether the snapshot lets older files be deleted. If it does, and writes are already rejected, the snapshot may use three quarters
    /// of the reserve. Any other snapshot must leave the reserve free, or it would cause writes to be rejected.
    /// </param>
    /// <exception cref="DiskException">The free space cannot be read.</exception>
    public bool HasSpaceForSnapshot(long length, bool freesSpace)
    {
        DiskSpace space = disk.Space(_directories[0]);
        long mark = MarkOf(space);
        if (mark == 0)
            return true;

        // Check for free inodes in both directories, because a snapshot also starts a new log file, which may be on another disk.
        return space.Free - length >= (freesSpace && IsReached ? mark / MarginPart : mark)
            && Array.TrueForAll(_directories, directory => disk.Space(directory).FreeFiles >= MinFreeFiles / MarginPart);
    }

    /// <summary>Whether a snapshot frees enough space to be worth writing: at least its own size, or enough for writes to resume.</summary>
    /// <param name="length">The size of the snapshot in bytes.</param>
    /// <param name="gain">The net number of bytes freed once the snapshot is written and the files that it replaces are deleted.</param>
    public bool IsWorthSnapshot(long length, long gain) =>
        gain >= Mark / GainPart && (gain >= Math.Max(length, MinGain) || (IsReached && !IsEnough(Free) && IsEnough(Free + gain)));

    private bool IsEnough(long free) => free - Mark >= Mark / MarginPart;

    private long MarkOf(DiskSpace space) => bytes ?? Math.Min(space.Total / ShareByDefault, LargestByDefault);
}
