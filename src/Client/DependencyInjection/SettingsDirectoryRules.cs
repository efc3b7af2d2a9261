using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Coordination.Client;

/// <summary>
/// Ranks a <see cref="SettingsDirectory"/> above the host's settings files, and below its other sources and code. The folder is bound
/// first, and the values of settings files are then kept from replacing it.
/// </summary>
internal static class SettingsDirectoryRules
{
    /// <summary>Applies <c>Coordination:SettingsDirectory</c> to the default or only client, even if code sets all its options.</summary>
    public static void AddTo(CoordinationBuilder client) => client.Services.Insert(
        0,
        ServiceDescriptor.Singleton<IConfigureOptions<CoordinationOptions>>(services => new ConfigureNamedOptions<CoordinationOptions>(
            client.OptionsName,
            options =>
            {
                bool isMeant = client.ServiceKey is null || !services.GetServices<CoordinationBuilder>().Skip(1).Any();
                if (isMeant && services.GetService<IConfiguration>() is { } host)
                    Bind(host.GetSection(ConventionalOptions.Name), services.GetService<IHostEnvironment>(), options);
            })));

    public static bool IsSet(IConfigurationSection section) => !string.IsNullOrWhiteSpace(section[SettingsDirectory.Key]);

    /// <summary>Binds the folder that a section names, unless it is bound already.</summary>
    public static void Bind(IConfigurationSection section, IHostEnvironment? environment, CoordinationOptions options)
    {
        IConfigurationSection setting = section.GetSection(SettingsDirectory.Key);
        if (!IsSet(section) || setting.Path.Equals(options.Folder?.Setting, StringComparison.OrdinalIgnoreCase))
            return;

        options.Folder = new(setting.Path, setting.Value!, environment?.ContentRootPath);
        options.ConnectionString = options.Folder.Address;
        if (options.Folder.Section is { } values)
            CoordinationOptionsBinder.Bind(values, options);
    }

    /// <summary>Whether the folder takes precedence over a key of a client's section.</summary>
    public static bool Overrides(SettingsDirectory? folder, IConfigurationSection section, string key, IConfiguration? host)
    {
        if (folder?.Section is not { } values || SettingSources.IsFromOtherThanFile(host, $"{section.Path}:{key}"))
            return false;

        // A key file belongs to the certificate that is named beside it.
        const string Certificate = "Tls:CertificateFile";
        bool isPaired = key.Equals("Tls:KeyFile", StringComparison.OrdinalIgnoreCase) && !string.IsNullOrEmpty(section[Certificate]);
        return !string.IsNullOrEmpty(values[key]) || (isPaired && Overrides(folder, section, Certificate, host));
    }

    /// <summary>Replaces a connection string that came from a settings file.</summary>
    public static void ChooseAddress(CoordinationOptions options, IServiceProvider services)
    {
        if (options.Folder is not { } folder || options.ConnectionString.Length == 0)
            return;

        if (services.GetService<IConfiguration>() is { } host && IsFromFile(options.ConnectionString, host))
            options.ConnectionString = folder.Address;

        // A build machine lacks the folder. Its tools get no server, rather than the one for development.
        if (BuildTool.Current is not null && options.ConnectionString == folder.Address && folder.Violation(options.Tls) is not null)
            options.ConnectionString = "";
    }

    /// <summary>Warns if a provider overrides the folder's address with one that it may have taken from a settings file.</summary>
    public static void WarnOfUnknownSource(CoordinationOptions options, IServiceProvider services)
    {
        string address = options.ConnectionString;
        if (options.Folder is not { } folder || address.Length == 0 || address == folder.Address)
            return;
        if (services.GetService<IConfiguration>() is not { } host || SettingSources.IsGivenToProcess(address))
            return;

        string[] keys = [.. host.AsEnumerable().Where(setting => setting.Value == address).Select(static setting => setting.Key)
            .Where(key => SettingSources.IsFromOtherThanFile(host, key))
            .OrderByDescending(SettingSources.NamesConnectionString)];
        bool isIntended = keys.Any(key => SettingSources.NamesConnectionString(key) && SettingSources.UnknownSupplierOf(host, key) is null);
        if (!isIntended && keys.Length > 0 && SettingSources.UnknownSupplierOf(host, keys[0]) is { } provider)
            CoordinationBuilder.LoggerOf(services).SettingsDirectoryOverridden(keys[0], provider.Name, folder.Setting);
    }

    /// <summary>Returns an error if <c>Coordination:SettingsDirectory</c> is set but no client uses a folder, or null.</summary>
    public static string? FindUnused(IServiceProvider services)
    {
        if (services.GetService<IConfiguration>() is not { } host || !IsSet(host.GetSection(ConventionalOptions.Name)))
            return null;

        OptionsFactory<CoordinationOptions> asWritten = new(services.GetServices<IConfigureOptions<CoordinationOptions>>(), []);
        return services.GetServices<CoordinationBuilder>().Any(client => asWritten.Create(client.OptionsName).Folder is not null)
            ? null
            : "Coordination:SettingsDirectory is set, but there are several clients and each has a key. "
                + "Set it in the section of one client, such as Coordination:<key>:SettingsDirectory.";
    }

    // Compare values, because the application can read the setting itself and pass it to any overload.
    private static bool IsFromFile(string address, IConfiguration host)
    {
        ILookup<bool, string> keys = host.AsEnumerable().Where(setting => setting.Value == address)
            .ToLookup(setting => SettingSources.IsFromOtherThanFile(host, setting.Key), static setting => setting.Key);
        bool isAlsoVariable = keys[true].Any(SettingSources.NamesConnectionString);
        return keys.Contains(false) && !isAlsoVariable;
    }
}
