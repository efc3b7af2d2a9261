using Coordination.Protocol;

namespace Coordination.Server.Configuration;

/// <summary>
/// A supported setting: its key, its valid values and the option that it sets. Error messages, the validation of options set in code and
/// docs/reference/configuration.md all derive from it. Create one with <see cref="Setting"/>.
/// </summary>
internal sealed record ServerSetting
{
    public const string EnvironmentPrefix = "ZOOKEEPER_";

    /// <summary>The key, without the optional prefix <c>zookeeper.</c>.</summary>
    public required string Key { get; init; }

    /// <summary>Other keys for the same setting. Apache gives some settings a second name as a system property.</summary>
    public IReadOnlyList<string> Aliases { get; init; } = [];

    public string Unit { get; init; } = "";

    /// <summary>The valid values in words, for error messages and the documentation.</summary>
    public required string Range { get; init; }

    public (long Min, long Max) Bounds { get; init; }

    public required string Description { get; init; }

    /// <summary>The text that the documentation shows as the default, or null to show the default value itself.</summary>
    public string? Default { get; init; }

    public required Func<string, bool> Accepts { get; init; }

    public required Action<CoordinationServerOptions, string> Apply { get; init; }

    /// <summary>Formats the effective value as in <c>zoo.cfg</c>.</summary>
    public required Func<CoordinationServerOptions, string> Show { get; init; }

    /// <summary>Whether the value is a password, which can have any form and is never displayed.</summary>
    public bool IsSecret { get; init; }

    public IEnumerable<string> Names => Aliases.Prepend(Key);

    /// <summary>Whether a value is a file's content, such as a private key, and must be refused without being quoted.</summary>
    public bool IsPasted(string value) => PathValue.IsPath(this) ? PastedContent.IsContentInsteadOfPath(value) : !IsSecret && PastedContent.IsContent(value);

    public static string EnvironmentName(string key) => EnvironmentPrefix + key.Replace('.', '_').ToUpperInvariant();
}

/// <summary>Related settings, which share a heading in the documentation.</summary>
internal sealed record SettingGroup(string Title, IReadOnlyList<ServerSetting> Settings)
{
    /// <summary>Checks the group's values against each other after all settings are applied, and reports problems and warnings.</summary>
    public Action<CoordinationServerOptions, ConfigurationReport>? Check { get; init; }
}
