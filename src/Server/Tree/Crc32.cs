using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;
using ArmCrc32 = System.Runtime.Intrinsics.Arm.Crc32;

namespace Coordination.Server.Tree;

/// <summary>
/// CRC-32 (IEEE 802.3, as in zlib). Every change to a znode checksums all of its data, which is the main cost of a large setData. Uses
/// carry-less multiplication or the CRC instruction if the processor has one, and otherwise tables, eight bytes per step.
/// </summary>
internal static class Crc32
{
    private const uint Polynomial = 0xEDB88320;

    // Folding does not pay off for shorter input, because its 16-byte result must still go through the tables.
    private const int WorthFolding = 48;

    // x^(512+32), x^(512-32) and x^(128+32), x^(128-32) modulo the polynomial, with reflected bits. Multiplying a 16-byte lane by these
    // constants shifts it forward by 64 or 16 bytes.
    private static readonly Vector128<ulong> By64 = Vector128.Create(0x1_5444_2BD4UL, 0x1_C6E4_1596UL);
    private static readonly Vector128<ulong> By16 = Vector128.Create(0x1_7519_97D0UL, 0x0_CCAA_009EUL);

    private static readonly uint[] Tables = BuildTables();

    /// <summary>Continues a checksum.</summary>
    /// <param name="crc">The result of the previous call, or 0 to start.</param>
    /// <param name="bytes">The bytes that follow.</param>
    public static uint Append(uint crc, ReadOnlySpan<byte> bytes)
    {
        if (ArmCrc32.Arm64.IsSupported)
            return ~AppendByInstruction(~crc, bytes);
        if (!Pclmulqdq.IsSupported || bytes.Length < WorthFolding)
            return ~AppendByTables(~crc, bytes);

        int folded = bytes.Length & ~15;
        uint state = Fold(~crc, MemoryMarshal.Cast<byte, Vector128<ulong>>(bytes[..folded]));
        return ~AppendByTables(state, bytes[folded..]);
    }

    /// <summary>The portable implementation, which uses lookup tables.</summary>
    internal static uint AppendByTables(uint state, ReadOnlySpan<byte> bytes)
    {
        ReadOnlySpan<uint> tables = Tables;
        while (bytes.Length >= 8)
        {
            uint low = BinaryPrimitives.ReadUInt32LittleEndian(bytes) ^ state;
            uint high = BinaryPrimitives.ReadUInt32LittleEndian(bytes[4..]);
            state = tables[1792 + (int)(low & 0xFF)] ^ tables[1536 + (int)((low >> 8) & 0xFF)]
                ^ tables[1280 + (int)((low >> 16) & 0xFF)] ^ tables[1024 + (int)(low >> 24)]
                ^ tables[768 + (int)(high & 0xFF)] ^ tables[512 + (int)((high >> 8) & 0xFF)]
                ^ tables[256 + (int)((high >> 16) & 0xFF)] ^ tables[(int)(high >> 24)];
            bytes = bytes[8..];
        }

        foreach (byte value in bytes)
            state = tables[(int)((state ^ value) & 0xFF)] ^ (state >> 8);
        return state;
    }

    /// <summary>
    /// Folds four lanes in parallel, then one. The 16-byte result has the same remainder as the input, so the tables finish it.
    /// </summary>
    private static uint Fold(uint state, ReadOnlySpan<Vector128<ulong>> blocks)
    {
        Vector128<ulong> sum = blocks[0] ^ Vector128.CreateScalar(state).AsUInt64();
        int next = 1;
        if (blocks.Length >= 8)
        {
            Vector128<ulong> second = blocks[1];
            Vector128<ulong> third = blocks[2];
            Vector128<ulong> fourth = blocks[3];
            for (next = 4; next + 4 <= blocks.Length; next += 4)
            {
                sum = Shift(sum, By64) ^ blocks[next];
                second = Shift(second, By64) ^ blocks[next + 1];
                third = Shift(third, By64) ^ blocks[next + 2];
                fourth = Shift(fourth, By64) ^ blocks[next + 3];
            }

            sum = Shift(sum, By16) ^ second;
            sum = Shift(sum, By16) ^ third;
            sum = Shift(sum, By16) ^ fourth;
        }

        for (; next < blocks.Length; next++)
            sum = Shift(sum, By16) ^ blocks[next];
        return AppendByTables(0, MemoryMarshal.AsBytes(new ReadOnlySpan<Vector128<ulong>>(in sum)));
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector128<ulong> Shift(Vector128<ulong> lane, Vector128<ulong> by) =>
        Pclmulqdq.CarrylessMultiply(lane, by, 0x00) ^ Pclmulqdq.CarrylessMultiply(lane, by, 0x11);

    private static uint AppendByInstruction(uint state, ReadOnlySpan<byte> bytes)
    {
        for (; bytes.Length >= 8; bytes = bytes[8..])
            state = ArmCrc32.Arm64.ComputeCrc32(state, BinaryPrimitives.ReadUInt64LittleEndian(bytes));
        foreach (byte value in bytes)
            state = ArmCrc32.ComputeCrc32(state, value);
        return state;
    }

    private static uint[] BuildTables()
    {
        var tables = new uint[8 * 256];
        for (uint i = 0; i < 256; i++)
        {
            uint value = i;
            for (int bit = 0; bit < 8; bit++)
                value = (value & 1) != 0 ? (value >> 1) ^ Polynomial : value >> 1;
            tables[i] = value;
        }

        for (int i = 256; i < tables.Length; i++)
            tables[i] = tables[tables[i - 256] & 0xFF] ^ (tables[i - 256] >> 8);
        return tables;
    }
}
