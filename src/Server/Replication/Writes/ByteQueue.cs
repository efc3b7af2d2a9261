using Coordination.Protocol;

namespace Coordination.Server.Replication;

internal sealed class ByteQueue
{
    /// <summary>An array larger than this is released when the queue becomes empty.</summary>
    private const int KeptBytes = 1 << 20;

    private byte[] _bytes = [];
    private int _start;
    private int _end;

    /// <summary>The queued bytes, oldest first. Valid until the next change.</summary>
    public ReadOnlySpan<byte> Content => _bytes.AsSpan(_start, _end - _start);

    public void Add(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length > _bytes.Length - _end)
            Grow(bytes.Length);
        bytes.CopyTo(_bytes.AsSpan(_end));
        _end += bytes.Length;
    }

    public void Remove(int count)
    {
        _start += count;
        if (_start < _end)
            return;

        _start = _end = 0;
        if (_bytes.Length > KeptBytes)
            _bytes = [];
    }

    private void Grow(int more)
    {
        int length = _end - _start;

        // Compact in place only if the content fills at most half of the array, which keeps the amortized cost constant.
        byte[] target = (long)(length + more) * 2 <= _bytes.Length ? _bytes : ByteArrays.Allocate(Math.Max(256, checked((length + more) * 2)));
        _bytes.AsSpan(_start, length).CopyTo(target);
        (_bytes, _start, _end) = (target, 0, length);
    }
}
