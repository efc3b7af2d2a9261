using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.Logging;

namespace Coordination.Client;

/// <summary>The ticket files of one ensemble. Their names start with its hash, so clients of other ensembles never open them.</summary>
internal sealed class TicketDirectory(string path, string ensemble, TimeProvider time, ILogger log)
{
    private static readonly TimeSpan UnusableFileLifetime = TimeSpan.FromDays(1);

    private readonly string _prefix = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(ensemble)), 0, 8);

    /// <summary>Returns the servers and the chroot in a form that does not depend on their order or spelling.</summary>
    public static string EnsembleOf(string connectionString)
    {
        (ServerAddress[] servers, string chroot) = ConnectionStringParser.Parse(connectionString, allowUnusualChroot: true);
        return string.Join(',', servers.Select(static server => server.ToString().ToUpperInvariant()).Order(StringComparer.Ordinal)) + chroot;
    }

    public TicketFile CreateFile()
    {
        DirectoryInfo directory = OperatingSystem.IsWindows()
            ? Directory.CreateDirectory(path)
            : Directory.CreateDirectory(path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        return TicketFile.Create(Path.Combine(directory.FullName, $"{_prefix}-{Guid.NewGuid():N}.session"));
    }

    public string[] List() => Directory.Exists(path)
        ? Directory.GetFiles(Path.GetFullPath(path), $"{_prefix}-*.session", new EnumerationOptions { AttributesToSkip = FileAttributes.ReparsePoint })
        : [];

    /// <summary>Removes and returns a file's ticket if its process has ended.</summary>
    public SessionTicket? TakeIfAbandoned(string name)
    {
        try
        {
            // An empty file is not opened, because its creator may be about to lock it.
            var entry = new FileInfo(name);
            if (entry.Length > 0)
            {
                using TicketFile? file = TicketFile.TryOpen(name);
                if (file is null)
                    return null;
                if (file.Read(LocalFile.BootId()) is { } ticket)
                {
                    // Each ticket is used once. Resuming extends a session, so a crash loop could otherwise keep its locks forever.
                    file.Erase();
                    return ticket;
                }

                log.RecoveryFileIgnored(name, "it is a copy, is damaged, or was written before the machine started");
            }

            if (time.GetUtcNow().UtcDateTime - entry.LastWriteTimeUtc > UnusableFileLifetime)
                entry.Delete();
        }
        catch (FileNotFoundException)
        {
            // Its owner or another starting client has deleted it.
        }
        catch (UnauthorizedAccessException)
        {
            log.RecoveryFileIgnored(name, "this user has no access to it");
        }

        return null;
    }
}
