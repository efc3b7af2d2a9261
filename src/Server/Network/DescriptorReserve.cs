using Microsoft.Win32.SafeHandles;

namespace Coordination.Server.Network;

/// <summary>
/// Spare file descriptors. A transport releases them when an accept fails for lack of descriptors, so that the server can still open its
/// next log file or snapshot. The transport resumes accepting only after it has reopened them. Linux only. Thread-safe.
/// </summary>
internal sealed class DescriptorReserve : IDisposable
{
    private readonly Lock _gate = new();
    private readonly List<SafeFileHandle> _held = [];
    private int _size = OperatingSystem.IsLinux() ? 64 : 0;

    /// <summary>Opens all spare descriptors. If the process cannot open that many, keeps none and returns false.</summary>
    public bool TryHold()
    {
        lock (_gate)
        {
            try
            {
                while (_held.Count < _size)
                    _held.Add(File.OpenHandle("/dev/null", FileMode.Open, FileAccess.Read, FileShare.ReadWrite));
                return true;
            }
            catch (IOException)
            {
                Release();
                return false;
            }
        }
    }

    public void Release()
    {
        lock (_gate)
        {
            foreach (SafeFileHandle handle in _held)
                handle.Dispose();
            _held.Clear();
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_gate)
        {
            _size = 0;
            Release();
        }
    }
}
