using System.CommandLine;
using System.Reflection;
using System.Text.RegularExpressions;
using Coordination.Cli;
using Coordination.Cli.Shell;
using Coordination.Server;
using Coordination.Server.Admin;
using Coordination.Server.Commands;
using Coordination.Server.Configuration;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.Extensions.Logging;
using YamlDotNet.RepresentationModel;

namespace Coordination.Architecture.Tests;

/// <summary>Lists the names and numbers that scripts, configuration files and dashboards depend on.</summary>
internal static partial class ReleasedNames
{
    private const string Chart = "deploy/helm/coordination";

    public static IEnumerable<string> All(IEnumerable<string> assemblies)
    {
        string[] names =
        [
            .. Settings(), .. CommandLine("server", ServerCommandLine.Build([])), .. Constants("exit code", typeof(ExitCode)),
            .. CommandLine("coordination", new CommandTree().Root), .. Constants("tool exit code", typeof(ExitCodes)), .. ToolVariables(),
            .. Routes(), .. ChartValues(), .. Metrics(), .. assemblies.SelectMany(LogEvents),
        ];
        return names.Distinct().Order(StringComparer.Ordinal);
    }

    /// <summary>
    /// Lists the server's settings, including retired ones: the server still accepts those and logs that they have no effect.
    /// </summary>
    private static IEnumerable<string> Settings() =>
        from key in ServerSettings.Supported.SelectMany(static setting => setting.Names).Concat(
            IgnoredSettings.Table.Select(static setting => setting.Pattern)
                .Where(static key => key.StartsWith("coordination.", StringComparison.Ordinal)))
        select $"setting {key} or {ServerSetting.EnvironmentName(key)}";

    private static IEnumerable<string> CommandLine(string path, Command command) =>
    [
        $"command {path}",
        .. from option in command.Options from name in option.Aliases.Append(option.Name) select $"command {path} {name}",
        .. from subcommand in command.Subcommands
           from name in subcommand.Aliases.Append(subcommand.Name)
           from line in CommandLine($"{path} {name}", subcommand)
           select line,
    ];

    private static IEnumerable<string> Constants(string kind, Type type) =>
        from field in type.GetFields()
        where field.IsLiteral
        select $"{kind} {field.GetRawConstantValue()}";

    /// <summary>
    /// Lists the CLI's environment variables, except those for connection options, whose names derive from the option names.
    /// </summary>
    private static IEnumerable<string> ToolVariables() =>
        from text in Literals("src/Cli")
        where text.StartsWith("COORDINATION_", StringComparison.Ordinal) && text[^1] != '_' && !text.Contains(' ', StringComparison.Ordinal)
        select $"tool variable {text}";

    /// <summary>
    /// Scans the source code for the query parameters and for the probe and Prometheus paths, which no route table lists.
    /// </summary>
    private static IEnumerable<string> Routes() =>
    [
        .. from command in AdminCommands.All
           from name in command.Names
           select $"route {command.Method} {new AdminServerOptions().CommandPath}/{name}",
        .. from text in Literals("src/Server/Admin/Http") where text is ['/', _, ..] select $"route GET {text}",
        .. from file in Repository.Sources("src/Server/Admin/Http")
           from access in Repository.Parse(file).DescendantNodes().OfType<ElementAccessExpressionSyntax>()
           where access.Expression.GetLastToken().Text == "Query"
           select $"route parameter {access.ArgumentList.Arguments[0].GetFirstToken().ValueText}",
    ];

    private static IEnumerable<string> Literals(string folder) =>
        Repository.Sources(folder).SelectMany(static file => Repository.Parse(file).DescendantNodes()).OfType<LiteralExpressionSyntax>()
            .Select(static literal => literal.Token.Value).OfType<string>();

    /// <summary>Lists the Helm chart's values. A value that no template uses has no effect, so it counts as removed.</summary>
    private static IEnumerable<string> ChartValues()
    {
        YamlStream values = [];
        values.Load(new StringReader(Repository.Text($"{Chart}/values.yaml")));
        string templates = string.Concat(Repository.Files("*", $"{Chart}/templates").Select(Repository.Text));
        return from key in Keys(values.Documents[0].RootNode)
               let top = key.Split('.')[0]
               where templates.Contains($".Values.{top}", StringComparison.Ordinal) || templates.Contains($"\"{top}\"", StringComparison.Ordinal)
               select $"chart value {key}";

        static IEnumerable<string> Keys(YamlNode node) => node is YamlMappingNode mapping
            ? mapping.SelectMany(static pair => Keys(pair.Value).Select(key => $"{pair.Key}.{key}").Prepend($"{pair.Key}"))
            : [];
    }

    /// <summary>Scans the source code for metric names, because some metrics exist only while a server or client is running.</summary>
    private static IEnumerable<string> Metrics() =>
        from file in Repository.Sources("src")
        where Repository.Text(file).Contains("using System.Diagnostics.Metrics;", StringComparison.Ordinal)
        from token in Repository.Parse(file).DescendantTokens()
        where token.Value is string text && text.StartsWith("coordination.", StringComparison.Ordinal)
        select $"metric or tag {token.Value}";

    /// <summary>
    /// Lists an assembly's log events. An event is named after its method unless the attribute sets
    /// <see cref="LoggerMessageAttribute.EventName"/>.
    /// </summary>
    private static IEnumerable<string> LogEvents(string assembly) =>
        from type in Assembly.Load(assembly).GetTypes()
        from method in type.GetMethods(
            BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Static | BindingFlags.Instance | BindingFlags.DeclaredOnly)
        from message in method.GetCustomAttributes<LoggerMessageAttribute>()
        from detail in Placeholder.Matches(message.Message).Select(static match => $" {{{match.Groups["name"].Value}}}").Prepend("")
        select $"log event {assembly} {message.EventId} {message.EventName ?? method.Name}{detail}";

    [GeneratedRegex(@"\{(?<name>\w+)", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex Placeholder { get; }
}
