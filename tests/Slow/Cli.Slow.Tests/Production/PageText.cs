using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Production;

/// <summary>Reads programs and commands from the manual.</summary>
internal static class PageText
{
    public const string WebProgram = "WebApplication.CreateBuilder";

    /// <summary>Returns the variables of the guide's start command, and a closed port that keeps an unresolved call away from DNS.</summary>
    public static Dictionary<string, string?> VariablesOf(string name, string program = "Orders.dll", bool isReleased = false) =>
        Block("production.md", "console", $"dotnet {program}", isReleased)
            .Replace("orders", name, StringComparison.Ordinal)
            .Split(' ')
            .TakeWhile(static word => word != "dotnet")
            .Append($"Services__billing__http__0=127.0.0.1:{LoopbackPort.Free()}")
            .Select(static word => word.Split('='))
            .ToDictionary(static pair => pair[0], static string? (pair) => pair[1], StringComparer.Ordinal);

    /// <summary>Returns the only block that contains a text, from the current page or from that of the latest release.</summary>
    public static string Block(string page, string language, string text, bool isReleased = false) =>
        File.ReadAllText(Path.Combine(isReleased ? ReleasedBuild.Source : RepositoryRoot.Combine(), "docs", page))
            .Split($"```{language}\n")
            .Skip(1)
            .Select(static block => block.Split("```")[0])
            .Single(block => block.Contains(text, StringComparison.Ordinal));
}
