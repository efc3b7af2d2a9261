using System.Text;
using System.Text.Json;
using Coordination.Protocol;
using Microsoft.Extensions.Configuration;

namespace Coordination.Client;

/// <summary>The client settings in a folder that <c>coordination app add</c> wrote, or the reason why they cannot be read.</summary>
internal sealed class SettingsDirectory
{
    public const string Key = "SettingsDirectory";

    private const string FileName = "appsettings.Production.json";

    private static readonly string[] FileKeys = ["Tls:CertificateFile", "Tls:KeyFile", "Tls:AuthoritiesFile"];

    private readonly string _folder;
    private readonly string? _error;

    /// <param name="setting">The key that names the folder.</param>
    /// <param name="contentRoot">Where to look for a relative folder that is not in the working directory.</param>
    public SettingsDirectory(string setting, string folder, string? contentRoot)
    {
        Setting = setting;

        // An environment file for Docker keeps the quotes around a value.
        _folder = folder.Trim().Trim('"', '\'');
        if (PastedContent.IsContentInsteadOfPath(_folder))
        {
            _error = $"{setting} {PastedContent.Refusal}.";
            return;
        }

        try
        {
            // Symbolic links stay unresolved, because Kubernetes updates a secret by swapping one.
            _folder = Path.GetFullPath(Path.Exists(_folder) ? _folder : Path.Combine(contentRoot ?? "", _folder));
            (Address, Section) = Read(_folder);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException or FormatException or ArgumentException
            or InvalidOperationException)
        {
            _error = Unusable(CauseOf(e));
        }
    }

    public string Setting { get; }

    /// <summary>
    /// The connection string. An unreadable folder has a placeholder, so that an embedded server replaces it exactly when it would replace
    /// the real servers. Otherwise <see cref="Violation"/> stops the start.
    /// </summary>
    public string Address { get; } = "settings-directory.invalid";

    /// <summary>The folder's <c>Coordination</c> section, with absolute file paths. Null if the folder cannot be read.</summary>
    public IConfigurationSection? Section { get; }

    /// <summary>Replaces the files that the folder's settings name, but that it lacks, with those of a Kubernetes TLS secret.</summary>
    public void UseSecretFiles(TlsOptions tls)
    {
        if (Substitute(tls.CertificateFile, "Tls:CertificateFile", "tls.crt") is { } certificate)
            (tls.CertificateFile, tls.KeyFile) = (certificate, Path.Combine(_folder, "tls.key"));
        tls.AuthoritiesFile = Substitute(tls.AuthoritiesFile, "Tls:AuthoritiesFile", "ca.crt") ?? tls.AuthoritiesFile;

        string? Substitute(string? file, string key, string name)
        {
            string other = Path.Combine(_folder, name);
            bool isFromFolder = file is not null && file == Section?[key];
            return isFromFolder && !File.Exists(file) && File.Exists(other) ? other : null;
        }
    }

    /// <summary>Returns why the folder, or a TLS file that the client needs, cannot be read. Returns null if all can.</summary>
    public string? Violation(TlsOptions tls)
    {
        if (_error is not null)
            return _error;

        try
        {
            foreach (string? file in (string?[])[tls.CertificateFile, tls.KeyFile, tls.AuthoritiesFile])
            {
                if (file?.StartsWith(_folder, StringComparison.Ordinal) == true)
                    _ = SettingsFile.Read(file);
            }

            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return Unusable(CauseOf(e));
        }
    }

    private static (string Address, IConfigurationSection Section) Read(string folder)
    {
        using MemoryStream json = new(Encoding.UTF8.GetBytes(SettingsFile.ReadText(Path.Combine(folder, FileName))));
        IConfigurationRoot settings = new ConfigurationBuilder().AddJsonStream(json).Build();
        string address = SettingSources.Latest(settings, ConventionalOptions.EntryKey, ConventionalOptions.SectionKey)
            ?? throw new FormatException(OneLine($"It has no value for {ConventionalOptions.EntryKey}."));

        IConfigurationSection section = settings.GetSection(ConventionalOptions.Name);
        section[nameof(CoordinationOptions.ConnectionString)] = address;
        if (section.AsEnumerable().FirstOrDefault(static pair => SettingsFile.IsUnreadable(pair.Value)).Key is { } unreadable)
            throw new FormatException(OneLine($"The value of {unreadable} is not UTF-8. Save the file as UTF-8."));

        foreach (string key in FileKeys)
        {
            if (section[key] is { Length: > 0 } file && !PastedContent.IsContentInsteadOfPath(file))
                section[key] = Path.Combine(folder, file);
        }

        return (address, section);
    }

    private string Unusable(string cause) => $"{Setting} names {_folder}, which cannot be used. {cause}";

    private string CauseOf(Exception failure) => failure switch
    {
        _ when File.Exists(_folder) => "It is a file. Name the folder that contains it.",
        UnauthorizedAccessException => $"{failure.Message} Let the application's user read the folder and its files.",
        _ when !Directory.Exists(_folder) => "The folder does not exist. Copy or mount the folder from 'coordination app add' there.",
        FileNotFoundException missing => $"It has no file {Path.GetFileName(missing.FileName)}. Deploy all files from 'coordination app add'.",

        // The parser's message can quote the file's content.
        JsonException json => Invariant($"{FileName} is not valid JSON: see line {json.LineNumber + 1}."),
        _ => $"Cannot read {FileName}. {failure.Message}",
    };
}
