using System.CommandLine;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Settings;

/// <summary>The base class of the <c>config</c> commands. Its options correspond to those of the application's configuration source.</summary>
internal abstract class ConfigCommand : CliCommand
{
    private readonly Option<string> _root = new("--root")
    {
        Description = "The path that the application passes to AddConfiguration. The default is /config.",
        HelpName = "path",
    };

    private readonly Option<string> _layout = new("--layout")
    {
        Description = "The application's layout. The default is json if the root holds a JSON document and has no children, otherwise keys.",
        HelpName = "keys|json|spring",
    };

    private readonly Option<string> _application = new("--application")
    {
        Description = "The Spring Cloud application name. Implies --layout spring.",
        HelpName = "name",
    };

    private readonly Option<string[]> _profiles = new("--profile")
    {
        Description = "An active Spring Cloud profile. You can repeat it. Implies --layout spring.",
        HelpName = "name",
    };

    protected ConfigCommand(string name, string description, params string[] examples)
        : base(name, description, examples)
    {
        Add(_root);
        Add(_layout);
        Add(_application);
        Add(_profiles);
    }

    protected bool IsRootGiven(Invocation call) => call.Get(_root) is not null;

    /// <summary>Connects, and determines the configuration's root znode and layout.</summary>
    protected async Task<SettingStore> OpenAsync(Invocation call, CancellationToken cancellationToken)
    {
        ZnodePath root = call.ResolvePath(call.Get(_root) ?? new CoordinationConfigurationSource().Root);
        var source = new CoordinationConfigurationSource { Root = root.Value, ApplicationName = call.Get(_application) };
        foreach (string list in call.Get(_profiles) ?? [])
        {
            foreach (string profile in list.Split(',', StringSplitOptions.TrimEntries))
                source.Profiles.Add(profile);
        }

        string[] springNames = [.. source.Profiles.Append(source.ApplicationName).OfType<string>()];
        if (Array.Find(springNames, static name => name.Length == 0 || ZnodePath.Violation("/" + name) is not null) is { } invalid)
            throw CliException.Usage($"'{invalid}' is not a valid application or profile name.");

        ConfigurationLayout? layout = ParseLayout(call.Get(_layout)) ?? (springNames.Length > 0 ? ConfigurationLayout.SpringCloud : null);
        if (springNames.Length > 0 && layout != ConfigurationLayout.SpringCloud)
            throw CliException.Usage("--application and --profile apply only to --layout spring.");

        CoordinationClient client = await call.ConnectAsync(cancellationToken);
        try
        {
            source.Layout = layout ?? await ConfigurationLocator.DetectLayoutAsync(client, root, cancellationToken);
            return new(call, client, source);
        }
        catch (InvalidOperationException e) when (e is not ObjectDisposedException)
        {
            // --root names a znode that is reserved for the configuration's history or for the applications' status reports.
            throw CliException.Usage(e.Message, e);
        }
    }

    private static ConfigurationLayout? ParseLayout(string? text) => text?.Trim().ToUpperInvariant() switch
    {
        null => null,
        "KEYS" or "KEYPERZNODE" => ConfigurationLayout.KeyPerZnode,
        "JSON" or "JSONDOCUMENT" => ConfigurationLayout.JsonDocument,
        "SPRING" or "SPRINGCLOUD" => ConfigurationLayout.SpringCloud,
        _ => throw CliException.Usage($"--layout must be keys, json or spring, but is '{text}'."),
    };
}
