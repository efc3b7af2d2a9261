namespace Coordination.Protocol;

/// <summary>
/// Finds the end of the snapshot that follows a <see cref="QuorumPacketType.Snapshot"/> packet. The snapshot has no length prefix and
/// arrives in pieces.
/// </summary>
/// <remarks>
/// The scanner does not buffer data. The learner writes the snapshot's body straight to a snapshot file, between the file's header and its
/// first checksum. It loads the file only after the signature that ends the stream has arrived. Receiving a snapshot of any size therefore
/// needs no extra memory, and a partial snapshot is never applied.
/// </remarks>
internal sealed class SnapshotStreamScanner
{
    private const int SessionSize = 12;
    private const int AclIdSize = 8;
    private const int PermissionsSize = 4;

    // The size of the fields after a znode's data: the ACL ID and the stat.
    private const int ZnodeTail = 8 + 60;

    private readonly int _maxLength;
    private Part _part;
    private long _skip;
    private int _number;
    private int _digits;
    private int _lists;
    private int _entries;
    private int _signed;
    private long _scanned;

    /// <summary>Initializes a scanner for the bytes that follow the packet.</summary>
    /// <param name="maxLength">The maximum length of a path or of znode data, in bytes.</param>
    public SnapshotStreamScanner(int maxLength = QuorumPacket.DefaultMaxData) => _maxLength = maxLength;

    private enum Part
    {
        SessionCount,
        ListCount,
        EntryCount,
        Scheme,
        Id,
        Path,
        PathByte,
        Data,
        SignatureLength,
        Signature,
        Complete,
    }

    /// <summary>Gets a value indicating whether the signature has been read. The next byte then belongs to a packet.</summary>
    public bool IsComplete => _part == Part.Complete;

    /// <summary>Gets the number of znodes whose paths have been read.</summary>
    public long ZnodeCount { get; private set; }

    private static ReadOnlySpan<byte> Signature => "BenWasHere"u8;

    /// <summary>
    /// Writes the signature (<c>BenWasHere</c>) that ends a snapshot sent to a learner. Call this method after writing the snapshot's body,
    /// which has the same format as in a snapshot file and ends with the path <c>/</c>.
    /// </summary>
    /// <param name="writer">The writer to append to.</param>
    public static void WriteSignature(ref JuteWriter writer) => writer.WriteBuffer(Signature);

    /// <summary>Scans the next bytes of the stream.</summary>
    /// <param name="bytes">The bytes that follow those already scanned.</param>
    /// <param name="body">When this method returns, the number of leading bytes that belong to the snapshot body.</param>
    /// <returns>The number of bytes consumed. This is all of them unless <see cref="IsComplete"/> is <see langword="true"/>.</returns>
    /// <exception cref="JuteFormatException">The bytes are not a valid snapshot. The connection can no longer be used.</exception>
    public int Scan(ReadOnlySpan<byte> bytes, out int body)
    {
        int position = 0;
        body = 0;
        while (position < bytes.Length && _part != Part.Complete)
        {
            bool inBody = _part < Part.SignatureLength;
            int count = _skip > 0 ? (int)Math.Min(_skip, bytes.Length - position) : 1;
            if (_skip > 0)
                _skip -= count;
            else
                Take(bytes[position]);

            position += count;
            _scanned += count;
            if (inBody)
                body = position;
        }

        return position;
    }

    private void Take(byte value)
    {
        switch (_part)
        {
            case Part.PathByte:
                TakePath(value);
                break;
            case Part.Signature:
                TakeSignature(value);
                break;
            default:
                _number = (_number << 8) | value;
                _digits++;
                if (_digits == sizeof(int))
                    TakeNumber();
                break;
        }
    }

    private void TakeNumber()
    {
        int number = _number;
        _number = 0;
        _digits = 0;
        switch (_part)
        {
            case Part.SessionCount:
                Skip(number >= 0 ? (long)number * SessionSize : throw Invalid(
                    JuteError.InvalidValue, Invariant($"session count {number} is negative")),
                    Part.ListCount);
                break;
            case Part.ListCount:
                _lists = number;
                NextList();
                break;
            case Part.EntryCount:
                _entries = number;
                NextEntry();
                break;
            case Part.Scheme:
                Skip(Length(number), Part.Id);
                break;
            case Part.Id:
                _skip = Length(number);
                NextEntry();
                break;
            case Part.Path:
                BeginPath(number);
                break;
            case Part.Data:
                Skip(Length(number) + ZnodeTail, Part.Path);
                break;
            case Part.SignatureLength:
                Skip(number == Signature.Length ? 0 : throw Unsigned(), Part.Signature);
                break;
        }
    }

    private void NextList()
    {
        if (_lists-- > 0)
            Skip(AclIdSize, Part.EntryCount);
        else
            _part = Part.Path;
    }

    private void NextEntry()
    {
        if (_entries-- <= 0)
        {
            long id = _skip;
            _skip = 0;
            NextList();
            _skip += id;
            return;
        }

        Skip(_skip + PermissionsSize, Part.Scheme);
    }

    private void BeginPath(int length)
    {
        if (length < 0)
            throw Invalid(JuteError.NullText, "a znode has no path");

        if (length != 1)
            ZnodeCount++;
        Skip(length == 1 ? 0 : Length(length), length == 1 ? Part.PathByte : Part.Data);
    }

    /// <summary>
    /// Processes a one-byte path. The path "/" marks the end of the znodes. It cannot mean the root, whose path is written as "".
    /// </summary>
    private void TakePath(byte value)
    {
        _part = value == (byte)'/' ? Part.SignatureLength : Part.Data;
        if (_part == Part.Data)
            ZnodeCount++;
    }

    private void TakeSignature(byte value)
    {
        if (value != Signature[_signed])
            throw Unsigned();
        if (++_signed == Signature.Length)
            _part = Part.Complete;
    }

    private void Skip(long count, Part following)
    {
        _skip = count;
        _part = following;
    }

    private int Length(int number)
    {
        if (number < -1)
            throw Invalid(JuteError.NegativeLength, Invariant($"length {number} is negative"));
        if (number > _maxLength)
            throw Invalid(JuteError.Oversized, Invariant($"length {number} exceeds the limit of {_maxLength} bytes"));
        return Math.Max(number, 0);
    }

    private JuteFormatException Unsigned() => Invalid(JuteError.InvalidValue, "the snapshot does not end with its signature");

    private JuteFormatException Invalid(JuteError error, string detail) =>
        new(error, (int)Math.Min(_scanned, int.MaxValue), Invariant($"At byte {_scanned} of a snapshot: {detail}."));
}
