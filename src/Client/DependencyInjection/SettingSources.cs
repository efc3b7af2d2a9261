using System.Collections;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;

namespace Coordination.Client;

/// <summary>Finds the configuration source that supplied a setting.</summary>
internal static class SettingSources
{
    /// <summary>The providers of .NET, and the secret stores of Azure and AWS.</summary>
    private static readonly string[] KnownNamespaces = ["Microsoft.Extensions.Configuration.", "Azure.Extensions.", "Amazon.Extensions."];

    private static readonly string[] EnvironmentVariables = ["ASPNETCORE_ENVIRONMENT", "DOTNET_ENVIRONMENT"];

    /// <summary>Reads a setting that has several keys. The latest source wins, and within one source, the first key.</summary>
    /// <returns>Null if all keys are empty.</returns>
    public static string? Latest(IConfiguration configuration, params string[] keys)
    {
        List<IConfigurationProvider> providers = [.. ProvidersOf(configuration)];
        string? latest = keys.Where(key => !string.IsNullOrEmpty(configuration[key]))
            .MaxBy(key => providers.FindLastIndex(provider => provider.TryGet(key, out _)));
        return latest is null ? null : configuration[latest];
    }

    /// <summary>Returns the folder of the settings file that supplied a key, or null if another kind of source did.</summary>
    public static string? FolderOf(IConfiguration? configuration, string key)
    {
        return SupplierOf(configuration, key) is FileConfigurationProvider { Source: { FileProvider: { } files, Path: { } path } }
            ? Path.GetDirectoryName(files.GetFileInfo(path).PhysicalPath)
            : null;
    }

    /// <summary>Whether a key is known to come from a source such as a variable, the command line, a secret store or code.</summary>
    public static bool IsFromOtherThanFile(IConfiguration? configuration, string key) =>
        SupplierOf(configuration, key) is not (null or FileConfigurationProvider or StreamConfigurationProvider);

    /// <summary>Returns the type of the provider that supplied a key, if it is of an unknown kind and could hide a settings file.</summary>
    public static Type? UnknownSupplierOf(IConfiguration configuration, string key)
    {
        IConfigurationProvider? supplier = SupplierOf(configuration, key);
        string name = supplier?.GetType().FullName ?? "";
        bool isKnown = supplier is FileConfigurationProvider or StreamConfigurationProvider
            || Array.Exists(KnownNamespaces, known => name.StartsWith(known, StringComparison.Ordinal));
        return isKnown && supplier is not ChainedConfigurationProvider ? null : supplier?.GetType();
    }

    /// <summary>Whether the process was given a connection string, in a variable or an argument that another provider may hide.</summary>
    public static bool IsGivenToProcess(string address) => KeysOf(Variables().Concat(Arguments()), address).Any(NamesConnectionString);

    /// <summary>Returns the variable or argument that gave the process an environment name, or null if none did. .NET ignores their case.</summary>
    public static string? OriginOfEnvironment(string name) =>
        KeysOf(Arguments(), name).Any(static key => key.TrimStart('-', '/').Equals(HostDefaults.EnvironmentKey, StringComparison.OrdinalIgnoreCase))
            ? "--environment"
            : KeysOf(Variables(), name).FirstOrDefault(static key => EnvironmentVariables.Contains(key, StringComparer.OrdinalIgnoreCase));

    public static bool NamesConnectionString(string key) => key.Contains(nameof(CoordinationOptions.ConnectionString), StringComparison.OrdinalIgnoreCase);

    private static IEnumerable<string> Variables() =>
        Environment.GetEnvironmentVariables().Cast<DictionaryEntry>().Select(static each => $"{each.Key}={each.Value}");

    /// <summary>The process's arguments, and each pair of them as <c>NAME=VALUE</c>.</summary>
    private static IEnumerable<string> Arguments()
    {
        string[] arguments = Environment.GetCommandLineArgs();
        return arguments.Concat(arguments.Zip(arguments.Skip(1), static (name, value) => $"{name}={value}"));
    }

    private static IEnumerable<string> KeysOf(IEnumerable<string> settings, string value) => settings
        .Select(static setting => setting.Split('=', 2))
        .Where(pair => pair is [_, var given] && given == value)
        .Select(static pair => pair[0]);

    private static IConfigurationProvider? SupplierOf(IConfiguration? configuration, string key) =>
        ProvidersOf(configuration).LastOrDefault(provider => provider.TryGet(key, out _));

    private static IEnumerable<IConfigurationProvider> ProvidersOf(IConfiguration? configuration) =>
        (configuration as IConfigurationRoot)?.Providers.SelectMany(static provider =>
            provider is ChainedConfigurationProvider { Configuration: IConfigurationRoot inner } ? ProvidersOf(inner) : [provider]) ?? [];
}
