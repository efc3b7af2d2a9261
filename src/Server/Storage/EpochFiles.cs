using System.Globalization;
using Coordination.Protocol;

namespace Coordination.Server.Storage;

/// <summary>
/// Stores a member's accepted and current epochs in text files beside its snapshots, as Apache does. On disk, accepted >= current always
/// holds. A new epoch's log entries are written before that epoch becomes current, or the server could win elections against members with
/// more complete histories (ZOOKEEPER-4643). Before those entries, the epoch is "announced" by writing it to <c>currentEpoch.tmp</c>.
/// Without that file, Apache would refuse to start after a crash between writing the entries and the current epoch (ZOOKEEPER-1653).
/// </summary>
internal sealed class EpochFiles
{
    public const string AcceptedName = "acceptedEpoch";

    public const string CurrentName = "currentEpoch";

    /// <summary>The file that holds a new epoch while that epoch's entries are being written, before the epoch becomes current.</summary>
    public const string AnnouncedName = CurrentName + ".tmp";

    private const int Missing = -1;

    private readonly IDisk _disk;
    private readonly string _directory;
    private int _announced = Missing;

    private EpochFiles(IDisk disk, string directory, int accepted, int current)
    {
        _disk = disk;
        _directory = directory;
        Accepted = accepted;
        Current = current;
    }

    /// <summary>The highest epoch that this member has promised to follow.</summary>
    public int Accepted { get; private set; }

    /// <summary>The epoch of the last leader whose history this member has stored.</summary>
    public int Current { get; private set; }

    /// <summary>Whether the snapshot directory has epoch files, which means that an ensemble member has used it.</summary>
    public static bool Exist(IDisk disk, string directory) => disk.Exists(Path.Combine(directory, CurrentName));

    /// <summary>Reads both epoch files, creates them if they are missing, and completes an update that a crash interrupted.</summary>
    /// <param name="last">The last transaction in the log.</param>
    /// <exception cref="DataDirectoryException">The files contradict each other or the log. Nothing was changed.</exception>
    public static EpochFiles Open(IDisk disk, string directory, Zxid last)
    {
        int? savedCurrent = Read(disk, directory, CurrentName);
        int? savedAccepted = Read(disk, directory, AcceptedName);
        int current = savedCurrent ?? last.Epoch;
        if (last.Epoch > current)
        {
            int announced = Read(disk, directory, AnnouncedName) ?? 0;
            if (announced < last.Epoch)
                throw Older(directory, current, last);

            // Use the epoch of the last log entry. The announced epoch may be later and have no entries yet.
            current = last.Epoch;
        }

        int accepted = savedAccepted ?? last.Epoch;
        if (accepted < current)
            throw Promised(directory, accepted, current);

        // Write the current epoch again instead of renaming an existing currentEpoch.tmp, which may not have been fsynced.
        EpochFiles files = new(disk, directory, savedAccepted ?? Missing, savedCurrent ?? Missing);
        files.Save(accepted, current);
        return files;
    }

    /// <summary>Durably saves both epochs.</summary>
    /// <exception cref="DiskException">Fatal.</exception>
    public void Save(int accepted, int current)
    {
        if (accepted < Accepted || current < Current || accepted < current)
            throw new InvalidOperationException(Invariant($"Epochs {accepted} and {current} cannot follow {Accepted} and {Current}."));

        // Write the accepted epoch first, so that a crash cannot leave a current epoch that was never accepted.
        if (accepted != Accepted)
            Write(AcceptedName, accepted);
        Accepted = accepted;
        if (current == Current)
            return;

        if (current == _announced)
            Expose();
        else
            Write(CurrentName, current);
        Current = current;
        _announced = Missing;
    }

    /// <summary>
    /// Durably writes a new epoch to <c>currentEpoch.tmp</c>, so that recovery accepts entries from it. Call it before writing any entry or
    /// snapshot of that epoch. Does nothing if the epoch is already current or in that file.
    /// </summary>
    /// <exception cref="DiskException">Fatal.</exception>
    public void Announce(int epoch)
    {
        if (epoch <= Current || epoch <= _announced)
            return;
        if (epoch > Accepted)
            throw new InvalidOperationException(Invariant($"Cannot write entries of epoch {epoch}: the accepted epoch is {Accepted}."));

        // The log may have entries that recovery accepts only because of the existing file, so replace the file atomically.
        Write(AnnouncedName, epoch);
        _announced = epoch;
    }

    private static int? Read(IDisk disk, string directory, string name)
    {
        string path = Path.Combine(directory, name);
        if (SmallFile.TryRead(disk, path) is not { } text)
            return null;

        string line = text.Split('\n', 2)[0].TrimEnd('\r');
        return int.TryParse(line, NumberStyles.None, CultureInfo.InvariantCulture, out int epoch)
            ? epoch
            : throw new DataDirectoryException(
                $"'{path}' does not contain a valid epoch number. {RepairAdvice.ForMember}");
    }

    private static DataDirectoryException Older(string directory, int current, Zxid last) => new(
        Invariant($"'{Path.Combine(directory, CurrentName)}' says {current}, but the log reaches transaction {last} of epoch {last.Epoch}. One of ")
        + "the two is outdated or comes from another member. " + RepairAdvice.ForMember);

    private static DataDirectoryException Promised(string directory, int accepted, int current) => new(
        Invariant($"'{Path.Combine(directory, AcceptedName)}' says {accepted}, which is less than the {current} in '{CurrentName}', so this member ")
        + Invariant($"could accept an outdated leader. If only '{AcceptedName}' is lost, write {current} into it. Otherwise, while the other ")
        + "members are serving, replace this member's data as described in docs/server/ensembles.md.");

    private void Write(string name, int epoch) => SmallFile.Replace(
        _disk,
        Path.Combine(_directory, DataFileName.Unfinished(name)),
        Path.Combine(_directory, name),
        epoch.ToString(CultureInfo.InvariantCulture),
        model: Path.Combine(_directory, name == AnnouncedName ? CurrentName : name));

    private void Expose()
    {
        _disk.Rename(Path.Combine(_directory, AnnouncedName), Path.Combine(_directory, CurrentName));
        _disk.SyncDirectory(_directory);
    }
}
