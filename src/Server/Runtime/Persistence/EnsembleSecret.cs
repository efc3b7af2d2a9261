using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Coordination.Protocol;
using Coordination.Server.Sessions;
using Coordination.Server.Storage;

namespace Coordination.Server.Runtime.Persistence;

/// <summary>
/// Loads the secret from which session passwords are derived. Sessions opened before the secret was configured keep their old passwords, so
/// a file in the data directory records the id of the first session that used the secret.
/// </summary>
internal static class EnsembleSecret
{
    private const string NoteName = "session-passwords";
    private const int MinLength = 16;
    private const int MaxLength = 4096;
    private const int RandomLength = 32;
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    /// <summary>Creates the password scheme that the options select.</summary>
    /// <param name="firstSession">Computes the id of the next session that will be opened.</param>
    /// <exception cref="ServerConfigurationException">The secret file cannot be used.</exception>
    public static SessionPasswords Open(CoordinationServerOptions options, Func<long> firstSession)
    {
        string note = Path.Combine(options.DataDirectory, NoteName);
        if (options.Security.EnsembleSecretFile is not { } file)
        {
            // Without a secret, new sessions get Apache-compatible passwords. Delete the stored id of the first session that used a secret,
            // so that these new sessions can still resume if a secret is configured later.
            if (File.Exists(note))
                File.Delete(note);
            return SessionPasswords.ApacheCompatible;
        }

        byte[] secret = Read(file, options.Security.CreateEnsembleSecret);
        try
        {
            return new SessionPasswords(secret, Since(note, firstSession)) { AreShared = options.Ensemble.Members is not null };
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new ServerConfigurationException($"Cannot read or write '{note}': {e.Message}");
        }
    }

    /// <summary>Creates the secret file if it is missing, so that several servers that are about to start can share it.</summary>
    /// <exception cref="IOException">The file cannot be written.</exception>
    public static void CreateIfMissing(string file)
    {
        if (!File.Exists(file))
            Create(file);
    }

    private static byte[] Read(string file, bool mayCreate)
    {
        try
        {
            if (mayCreate)
                CreateIfMissing(file);
            if (FilePermissions.FindExposure(file) is { } exposure)
                throw new ServerConfigurationException(
                    $"The secret file '{file}' is {exposure}. Run chmod 600 '{file}', and replace the secret on all members");

            using FileStream stream = File.OpenRead(file);
            var bytes = new byte[Math.Min(stream.Length, MaxLength + 1)];
            stream.ReadExactly(bytes);
            ReadOnlySpan<byte> secret = bytes.AsSpan().TrimEnd("\r\n"u8);
            if (secret.Length is < MinLength or > MaxLength)
                throw new ServerConfigurationException($"The secret in '{file}' must be {MinLength} to {MaxLength} bytes long");
            return secret.ToArray();
        }
        catch (IOException) when (!mayCreate && !Path.Exists(file) && !Directory.Exists(Path.GetDirectoryName(file)))
        {
            throw new ServerConfigurationException($"The file in coordination.ensembleSecretFile {PastedContent.MissingSecretFile}");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new ServerConfigurationException($"Cannot read the secret file '{file}' (coordination.ensembleSecretFile): {e.Message}");
        }
    }

    private static void Create(string file) =>
        WriteWhole(file, Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(RandomLength)) + "\n");

    /// <summary>Writes a file atomically, because a partly written secret would end every session at the next startup.</summary>
    private static void WriteWhole(string file, string text)
    {
        string unfinished = file + ".new";
        File.Delete(unfinished);
        FileStreamOptions how = new() { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
            how.UnixCreateMode = OwnerOnly;
        new FileStream(unfinished, how).Dispose();

        PhysicalDisk disk = PhysicalDisk.Instance;
        using (IDiskFile opened = disk.Open(unfinished, DiskOpenMode.ReadWrite))
        {
            opened.Write(Encoding.ASCII.GetBytes(text), 0);
            opened.Sync();
        }

        disk.Rename(unfinished, file);
        disk.SyncDirectory(Path.GetDirectoryName(Path.GetFullPath(file))!);
    }

    /// <summary>
    /// Returns the id of the first session that used a secret, and stores it on first use. The id is kept when the secret changes, so that
    /// Apache's guessable password is never accepted for a session that was opened with a secret.
    /// </summary>
    private static long Since(string note, Func<long> firstSession)
    {
        if (File.Exists(note))
        {
            return long.TryParse(File.ReadAllText(note).AsSpan().Trim(), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out long since)
                ? since
                : throw new ServerConfigurationException(
                    $"'{note}' is damaged. Write 0 to it. Sessions from before the secret may then be unable to resume on this server");
        }

        long first = firstSession();
        WriteWhole(note, string.Create(CultureInfo.InvariantCulture, $"{first:x}\n"));
        return first;
    }
}
