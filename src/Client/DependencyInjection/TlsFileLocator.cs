using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Client;

/// <summary>Resolves relative TLS file paths that do not exist in the working directory.</summary>
internal static class TlsFileLocator
{
    /// <summary>Looks for each file beside the settings file that named it in a client's section.</summary>
    public static void SearchBesideSettings(TlsOptions tls, IConfiguration? configuration, string section) =>
        Search(tls, option => SettingSources.FolderOf(configuration, $"{section}:{nameof(CoordinationOptions.Tls)}:{option}"));

    public static void SearchContentRoot(TlsOptions tls, IServiceProvider services) =>
        Search(tls, _ => services.GetService<IHostEnvironment>()?.ContentRootPath);

    private static void Search(TlsOptions tls, Func<string, string?> folderOf)
    {
        tls.CertificateFile = Locate(tls.CertificateFile, nameof(tls.CertificateFile));
        tls.KeyFile = Locate(tls.KeyFile, nameof(tls.KeyFile));
        tls.AuthoritiesFile = Locate(tls.AuthoritiesFile, nameof(tls.AuthoritiesFile));

        string? Locate(string? file, string option)
        {
            if (file is null || File.Exists(file) || folderOf(option) is not { } folder)
                return file;

            string located = Path.Combine(folder, file);
            return File.Exists(located) ? located : file;
        }
    }
}
