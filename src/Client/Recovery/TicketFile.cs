using System.Security.Cryptography;
using System.Text;

namespace Coordination.Client;

/// <summary>
/// A locked file with a session ticket. A client erases the ticket before it unlocks the file, so a valid ticket in an unlocked file proves
/// that its process has ended. The checksum covers the file's identity and the boot, because a lock says nothing about other files or
/// machines.
/// </summary>
internal sealed class TicketFile(FileStream stream, string path) : IDisposable
{
    private const int ChecksumSize = SHA256.HashSizeInBytes;
    private const int TimeoutOffset = ChecksumSize + sizeof(long);
    private const int PasswordOffset = TimeoutOffset + sizeof(long);
    private const int MaxSize = 1024;

    public static TicketFile Create(string path) => new(LocalFile.CreatePrivate(path), path);

    /// <summary>Returns null if a running client has locked the file.</summary>
    public static TicketFile? TryOpen(string path) => LocalFile.TryOpen(path) is { } opened ? new(opened, path) : null;

    public void Write(SessionTicket ticket, string bootId)
    {
        LocalFile.VerifyLock(stream, path);
        byte[] body = [.. BitConverter.GetBytes(ticket.Id), .. BitConverter.GetBytes(ticket.Timeout.Ticks), .. ticket.Password.Span];

        // No fsync is needed, because the ticket is valid only during this boot.
        stream.Write([.. Checksum(body, bootId), .. body]);
    }

    /// <summary>Returns null if the file is damaged, was copied or renamed, or is from another boot.</summary>
    public SessionTicket? Read(string bootId)
    {
        LocalFile.VerifyLock(stream, path);
        Span<byte> data = stackalloc byte[MaxSize];
        data = data[..stream.ReadAtLeast(data, MaxSize, throwOnEndOfStream: false)];
        if (data.Length < PasswordOffset || !data.StartsWith(Checksum(data[ChecksumSize..], bootId)))
            return null;

        var timeout = new TimeSpan(BitConverter.ToInt64(data[TimeoutOffset..]));
        return new(BitConverter.ToInt64(data[ChecksumSize..]), data[PasswordOffset..].ToArray(), timeout);
    }

    /// <summary>Erases the ticket and deletes the file. If it throws, the file stays open until the process ends.</summary>
    public void Erase()
    {
        // The extra reference keeps the finalizer from unlocking a ticket that could not be erased.
        bool isReferenced = false;
        stream.SafeFileHandle.DangerousAddRef(ref isReferenced);
        stream.SetLength(0);
        stream.SafeFileHandle.DangerousRelease();
        Dispose();
        try
        {
            File.Delete(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The empty file is harmless, and a later client deletes it.
        }
    }

    /// <summary>Unlocks the file and leaves its content, as the end of the process does.</summary>
    public void Dispose() => stream.Dispose();

    private byte[] Checksum(ReadOnlySpan<byte> body, string bootId) => SHA256.HashData(
        [.. Encoding.UTF8.GetBytes($"{bootId} {Path.GetFileName(path)}"), .. LocalFile.IdentityOf(stream.SafeFileHandle), .. body]);
}
