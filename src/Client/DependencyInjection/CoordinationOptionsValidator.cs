using Microsoft.Extensions.Options;

namespace Coordination.Client;

/// <summary>Validates the options when the application starts instead of when the client is first used.</summary>
internal sealed class CoordinationOptionsValidator(string optionsName, IServiceProvider services, object? key)
    : IValidateOptions<CoordinationOptions>
{
    /// <inheritdoc/>
    public ValidateOptionsResult Validate(string? name, CoordinationOptions options)
    {
        if (name != optionsName)
            return ValidateOptionsResult.Skip;

        List<string> violations = [.. CoordinationOptionsRules.Violations(options)];
        if (new EmbeddedServerRules(services, key).FindConflict(options) is { } conflict)
            violations.Add(conflict);
        bool needsFolder = options.ConnectionString.Length > 0 && BuildTool.Current is null;
        if (needsFolder && options.Folder?.Violation(options.Tls) is { } unreadable)
            violations.Add(unreadable);
        if (needsFolder && options.Folder is null && SettingsDirectoryRules.FindUnused(services) is { } unused)
            violations.Add(unused);
        if (options.ConnectionString.Length == 0 && CoordinationBuilder.EndpointOf(services, key) is null && BuildTool.Current is null)
            violations.Add(
                $"{nameof(options.ConnectionString)} is empty and no embedded server is registered. "
                + $"Set it, for example to '{ConnectionStringParser.Example}', or add an embedded server."
                + (key is null ? " AddCoordination() without arguments reads it from ConnectionStrings:Coordination." : ""));
        return violations.Count == 0 ? ValidateOptionsResult.Success : ValidateOptionsResult.Fail(violations.Select(OneLine));
    }
}
