using System.Buffers.Binary;
using System.Text;
using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Statistics;

namespace Coordination.Server.Replication;

/// <summary>
/// Counts the bytes read and written under each top-level znode, which Apache ZooKeeper calls a namespace. Clients choose the names, so
/// the table is bounded: once it is full, further namespaces share the key <see cref="OtherKey"/>.
/// </summary>
internal sealed class NamespaceTraffic
{
    /// <summary>The shared key of all namespaces that do not fit into the table. No znode can have this name.</summary>
    public const string OtherKey = ".";

    /// <summary>The number of namespaces that get a key of their own.</summary>
    public const int Capacity = 100;

    private const int MaxNameLength = 128;

    private readonly Dictionary<string, Usage> _usage = new(StringComparer.Ordinal);

    // Consecutive reads are usually in one namespace. Remembering the last one saves decoding and hashing its name.
    private readonly byte[] _lastName = new byte[MaxNameLength];
    private (int Length, Usage? Usage) _lastRead;

    /// <summary>The namespaces that have had traffic, in no particular order.</summary>
    public IReadOnlyDictionary<string, Usage> Namespaces => _usage;

    /// <summary>Counts a read if it succeeded and has a single path.</summary>
    /// <param name="request">The request without its header.</param>
    /// <param name="replySize">The size of the reply, with its header.</param>
    public void AddRead(OpCode operation, ReadOnlySpan<byte> request, int replySize)
    {
        if (replySize <= ReplyHeader.Size
            || operation is not (OpCode.GetData or OpCode.Exists or OpCode.GetChildren or OpCode.GetChildren2 or OpCode.GetAcl))
        {
            return;
        }

        // The reply has a body, so the request starts with a valid path.
        ReadOnlySpan<byte> path = request.Slice(sizeof(int), BinaryPrimitives.ReadInt32BigEndian(request));
        if (path.Length < 2)
            return;

        ReadOnlySpan<byte> name = path[1..].IndexOf((byte)'/') is >= 0 and var end ? path.Slice(1, end) : path[1..];
        Usage usage = _lastRead.Usage is { } last && name.SequenceEqual(_lastName.AsSpan(0, _lastRead.Length)) ? last : FindForRead(name);
        usage.Reads.Add(path.Length + replySize - ReplyHeader.Size);
    }

    /// <summary>Counts a listing in the response to a write as a read.</summary>
    public void AddListing(ReadOnlySpan<char> path, long size) => Of(path)?.Reads.Add(path.Length + size);

    /// <summary>Counts the creates, updates and deletes of an applied transaction.</summary>
    public void AddWrite(TransactionRecord record)
    {
        switch (record)
        {
            case CreateTransaction create:
                AddWrite(create.Path, create.Data);
                break;
            case SetDataTransaction set:
                AddWrite(set.Path, set.Data);
                break;
            case DeleteTransaction delete:
                AddWrite(delete.Path, null);
                break;
            case MultiTransaction { Failed: false } multi:
                for (int i = 0; i < multi.Records.Count; i++)
                    AddWrite(multi.Records[i]);
                break;
        }
    }

    public void Reset()
    {
        _usage.Clear();
        _lastRead = default;
    }

    private Usage FindForRead(ReadOnlySpan<byte> name)
    {
        Span<char> text = stackalloc char[MaxNameLength];
        Usage usage = Find(Encoding.UTF8.TryGetChars(name, text, out int length) ? text[..length] : OtherKey);
        if (name.TryCopyTo(_lastName))
            _lastRead = (name.Length, usage);
        return usage;
    }

    private void AddWrite(string path, byte[]? data) => Of(path)?.Writes.Add(path.Length + (data?.Length ?? 0));

    private Usage? Of(ReadOnlySpan<char> path)
    {
        if (path.Length < 2)
            return null;

        ReadOnlySpan<char> name = path[1..].IndexOf('/') is >= 0 and var length ? path.Slice(1, length) : path[1..];
        return Find(name.Length <= MaxNameLength ? name : OtherKey);
    }

    private Usage Find(ReadOnlySpan<char> name)
    {
        if (_usage.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(name, out Usage? usage))
            return usage;

        string key = _usage.Count < Capacity ? name.ToString() : OtherKey;
        return _usage.TryGetValue(key, out usage) ? usage : _usage[key] = new Usage();
    }

    /// <summary>The sizes of the reads and writes in one namespace.</summary>
    internal sealed class Usage
    {
        private Summary _reads;
        private Summary _writes;

        public ref Summary Reads => ref _reads;

        public ref Summary Writes => ref _writes;
    }
}
