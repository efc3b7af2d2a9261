using System.Text.Json;

namespace Coordination.Cli.Certificates;

/// <summary>Keeps a copy of each revocation outside the ensemble, because restoring an earlier backup can undo it.</summary>
internal sealed class RevocationFiles(string directory)
{
    public string Folder => directory;

    public void Save(IEnumerable<KnownCertificate> revoked, Output output)
    {
        try
        {
            foreach (KnownCertificate certificate in revoked)
            {
                string json = JsonSerializer.Serialize(certificate, LedgerJson.Default.KnownCertificate);
                PrivateFile.Write(Path.Combine(directory, $"{certificate.Key}.json"), json);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            output.Warning($"The revocation is in effect, but cannot be saved for repeating it after a restore. {e.Message}");
        }
    }

    /// <summary>Returns the certificates that were revoked from this folder, and that the ensemble accepts again.</summary>
    public List<KnownCertificate> FindUndone(IEnumerable<KnownCertificate> ledger)
    {
        IEnumerable<string> revoked = from certificate in ledger where certificate.IsRevoked select certificate.Key;
        IEnumerable<KnownCertificate> saved = Directory.Exists(directory) ? Directory.EnumerateFiles(directory, "*.json").Select(Read) : [];
        return [.. saved.Where(static certificate => certificate.IsValid).ExceptBy(revoked, static c => c.Key, StringComparer.Ordinal)];
    }

    public void WarnOfUndone(IEnumerable<KnownCertificate> ledger, Output output)
    {
        if (FindUndone(ledger) is [_, ..] undone)
        {
            output.Warning(
                $"The ensemble has lost {Formats.Count(undone.Count, "revocation")}, for example in a restore. Run 'coordination cert revoke --again'.");
        }
    }

    private static KnownCertificate Read(string file)
    {
        try
        {
            return JsonSerializer.Deserialize(CertificateFile.ReadText(file), LedgerJson.Default.KnownCertificate) ?? throw new JsonException();
        }
        catch (JsonException e)
        {
            throw CliException.Usage($"{file} is not a saved revocation. Move it out of its folder.", e);
        }
    }
}
