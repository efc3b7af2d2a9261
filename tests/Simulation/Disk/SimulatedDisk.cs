using System.Text;
using Coordination.Server.Storage;

namespace Coordination.Simulation.Disk;

/// <summary>Thrown when the simulated machine loses power during a disk call.</summary>
internal sealed class SimulatedCrashException() : Exception("The simulated machine lost power.");

/// <summary>
/// An in-memory disk that tracks which data is durable. In a crash, each unsynced 512-byte sector and each file size change survives or is
/// lost independently. Directory changes survive in order, as with a journal, but individual deletions may be lost. As on Linux, a failed
/// fsync drops the unsynced data and the next fsync succeeds.
/// </summary>
internal sealed class SimulatedDisk : IDisk
{
    private readonly Dictionary<string, SimulatedFile> _names = new(DiskPaths.Comparer);
    private readonly Dictionary<string, SimulatedFile> _durableNames = new(DiskPaths.Comparer);
    private readonly List<NameChange> _changes = [];
    private readonly HashSet<string> _directories = new(DiskPaths.Comparer);
    private readonly HashSet<string> _locks = new(DiskPaths.Comparer);

    /// <summary>The number of calls so far that modify the disk.</summary>
    public int Operations { get; private set; }

    /// <summary>The value of <see cref="Operations"/> at which power fails; 0 for never.</summary>
    public int CrashAt { get; set; }

    /// <summary>The value of <see cref="Syncs"/> at which an fsync fails; 0 for never.</summary>
    public int FailSyncAt { get; set; }

    /// <summary>The value of <see cref="Writes"/> at which a write fails halfway because the disk is full; 0 for never.</summary>
    public int FailWriteAt { get; set; }

    public int Writes { get; private set; }

    public DiskSpace Available { get; set; } = new(1L << 40, 1L << 40);

    /// <summary>Whether an fsync has failed. The server has seen the error and must stop.</summary>
    public bool HasFailedSync { get; private set; }

    public int Syncs { get; private set; }

    /// <summary>Creates a disk that contains a durable copy of a real directory.</summary>
    public static SimulatedDisk From(string source, string target)
    {
        SimulatedDisk disk = new();
        foreach (string path in Directory.EnumerateFiles(source, "*", SearchOption.AllDirectories))
        {
            string name = Path.Combine(target, Path.GetRelativePath(source, path));
            disk.CreateDirectory(Path.GetDirectoryName(name)!);
            disk.Put(name, File.ReadAllBytes(path));
        }

        return disk;
    }

    /// <summary>Copies the disk. In the copy, unsynced writes are durable too.</summary>
    public SimulatedDisk Copy()
    {
        SimulatedDisk copy = new();
        copy._directories.UnionWith(_directories);
        foreach ((string path, SimulatedFile file) in _names)
            copy.Put(path, file.Content.ToArray());
        return copy;
    }

    /// <summary>Writes a file durably.</summary>
    public void Put(string path, byte[] content) => Put(path, new SimulatedFile(content));

    /// <summary>The content of a file, including unsynced writes.</summary>
    public byte[] Get(string path) => Existing(path).Content.ToArray();

    /// <summary>The durable content of a file; null if a crash may remove the file.</summary>
    public byte[]? DurableContent(string path) => _durableNames.TryGetValue(path, out SimulatedFile? file) ? file.Durable.ToArray() : null;

    /// <summary>Whether a directory has unsynced changes.</summary>
    public bool HasPending(string directory)
    {
        if (_changes.Exists(change => change.IsIn(directory)))
            return true;
        foreach ((string path, SimulatedFile file) in _names)
        {
            if (file.HasPending && DiskPaths.IsIn(path, directory))
                return true;
        }

        return false;
    }

    /// <summary>Simulates the end of the process without a power loss: locks are released and no data is lost.</summary>
    public void ProcessEnded()
    {
        _locks.Clear();
        CrashAt = FailSyncAt = FailWriteAt = 0;

        // A directory change that the crash interrupted still takes effect.
        _names.Clear();
        foreach ((string path, SimulatedFile file) in _durableNames)
            _names[path] = file;
        foreach (NameChange change in _changes)
            change.ApplyTo(_names);
    }

    /// <summary>
    /// A possible state of the disk after a power loss. Each unsynced change survives with probability <paramref name="survival"/>.
    /// </summary>
    public SimulatedDisk AfterCrash(Random random, double survival)
    {
        Dictionary<string, SimulatedFile> names = new(_durableNames, DiskPaths.Comparer);
        foreach (NameChange change in _changes)
        {
            if (random.NextDouble() >= survival && survival < 1)
            {
                if (change.To is null)
                    continue;
                break;
            }

            change.ApplyTo(names);
        }

        SimulatedDisk disk = new();
        disk._directories.UnionWith(_directories);
        foreach ((string path, SimulatedFile file) in names)
            disk.Put(path, file.AfterCrash(random, survival));
        return disk;
    }

    public IDiskFile Open(string path, DiskOpenMode mode)
    {
        if (mode != DiskOpenMode.Create)
            return new Handle(this, Existing(path), path);

        Change(new NameChange(null, path, new SimulatedFile([])));
        return new Handle(this, _names[path], path);
    }

    public bool Exists(string path) => _names.ContainsKey(path) || _directories.Contains(path);

    public void CreateDirectory(string path) => _directories.Add(path);

    public IReadOnlyList<DiskEntry> List(string directory)
    {
        List<DiskEntry> entries = [];
        foreach ((string path, SimulatedFile file) in _names)
        {
            if (DiskPaths.IsIn(path, directory))
                entries.Add(new DiskEntry(path[(directory.Length + 1)..], file.Length));
        }

        return entries;
    }

    public void Rename(string from, string to) => Change(new NameChange(from, to, Existing(from)));

    public void Delete(string path) => Change(new NameChange(path, null, Existing(path)));

    public void SyncDirectory(string path)
    {
        CountSync("fsync", path);
        int kept = 0;
        for (int i = 0; i < _changes.Count; i++)
        {
            NameChange change = _changes[i];
            if (change.IsIn(path))
                change.ApplyTo(_durableNames);
            else
                _changes[kept++] = change;
        }

        _changes.RemoveRange(kept, _changes.Count - kept);
    }

    public DiskSpace Space(string directory) => Available;

    public IDisposable? TryLock(string path, string holder)
    {
        if (!_locks.Add(path))
            return null;
        Put(path, Encoding.UTF8.GetBytes(holder));
        return new Release(() => _locks.Remove(path));
    }

    private void Put(string path, SimulatedFile file)
    {
        _names[path] = file;
        _durableNames[path] = file;
    }

    private SimulatedFile Existing(string path) =>
        _names.TryGetValue(path, out SimulatedFile? file) ? file : throw new DiskException("open", path, 2, "No such file or directory");

    private void Change(NameChange change)
    {
        _changes.Add(change);
        Count();
        change.ApplyTo(_names);
    }

    private void Count()
    {
        Operations++;
        if (CrashAt > 0 && Operations >= CrashAt)
            throw new SimulatedCrashException();
    }

    private void CountSync(string call, string path)
    {
        Count();
        Syncs++;
        if (Syncs != FailSyncAt)
            return;
        HasFailedSync = true;
        throw new DiskSyncException(call, path, 5, "Input/output error");
    }

    private sealed record NameChange(string? From, string? To, SimulatedFile File)
    {
        public bool IsIn(string directory) => DiskPaths.IsIn((To ?? From)!, directory);

        public void ApplyTo(Dictionary<string, SimulatedFile> names)
        {
            if (From is not null && names.TryGetValue(From, out SimulatedFile? present) && ReferenceEquals(present, File))
                names.Remove(From);
            if (To is not null)
                names[To] = File;
        }
    }

    private sealed class Release(Action action) : IDisposable
    {
        public void Dispose() => action();
    }

    private sealed class Handle(SimulatedDisk disk, SimulatedFile file, string path) : IDiskFile
    {
        public string Path => path;

        public long Length => file.Length;

        public bool IsLastReference => !disk._names.ContainsValue(file);

        public int Read(Span<byte> buffer, long offset)
        {
            int count = (int)Math.Clamp(file.Length - offset, 0, buffer.Length);
            if (count > 0)
                file.Content.Read(buffer[..count], (int)offset);
            return count;
        }

        public void Write(ReadOnlySpan<byte> bytes, long offset)
        {
            bool isFull = ++disk.Writes == disk.FailWriteAt;
            file.Write(isFull ? bytes[..(bytes.Length / 2)] : bytes, (int)offset);
            disk.Count();
            if (isFull)
                throw DiskFaults.Full("pwrite", path);
        }

        public void SetLength(long length)
        {
            file.SetLength((int)length);
            disk.Count();
        }

        public void WriteOut(long offset, long length)
        {
            file.MakeLikely((int)offset, (int)length);
            disk.Count();
        }

        public void SyncData() => Sync("fdatasync");

        public void Sync() => Sync("fsync");

        public void Dispose()
        {
        }

        private void Sync(string call)
        {
            try
            {
                disk.CountSync(call, path);
            }
            catch (DiskSyncException)
            {
                file.DropPending();
                throw;
            }

            file.MakeDurable();
        }
    }
}
