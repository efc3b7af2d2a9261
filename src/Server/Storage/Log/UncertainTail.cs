using Coordination.Protocol;

namespace Coordination.Server.Storage;

/// <summary>
/// Rewrites the end of a log that an earlier process may have failed to sync. After a failed fsync, the kernel marks the pages clean but
/// keeps them cached. Reads then return records that are not on disk, and later fsyncs succeed without writing them. Rewriting makes the
/// pages dirty again, so the next fsync either persists them or fails.
/// </summary>
internal static class UncertainTail
{
    private const int ChunkLength = 256 * 1024;

    /// <summary>Rewrites in place the bytes that may be missing from the disk. They are durable after the next fsync of the file.</summary>
    /// <param name="file">The log. Any torn write must already be truncated.</param>
    /// <param name="lastRecord">
    /// The offset of the last record. The last <see cref="LogTail.MaxUnsyncedBytes"/> bytes of the log are rewritten, or all of this record
    /// if it is longer.
    /// </param>
    /// <returns>The number of bytes written.</returns>
    public static long WriteAgain(IDiskFile file, long lastRecord)
    {
        long end = LogTail.FindDataEnd(file, 0);
        long start = Math.Max(0, Math.Min(end - LogTail.MaxUnsyncedBytes, lastRecord));
        byte[] chunk = BufferPool.Rent(ChunkLength);
        try
        {
            for (long at = start; at < end;)
            {
                int read = file.Read(chunk.AsSpan(0, (int)Math.Min(ChunkLength, end - at)), at);
                if (read == 0)
                    break;
                file.Write(chunk.AsSpan(0, read), at);
                at += read;
            }
        }
        finally
        {
            BufferPool.Return(chunk);
        }

        return Math.Max(0, end - start);
    }
}
