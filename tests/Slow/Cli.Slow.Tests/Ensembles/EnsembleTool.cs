using System.Text.Json;
using Coordination.Cli.Tests;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Ensembles;

/// <summary>Runs the tool's ensemble commands, with polling and retries for a busy machine.</summary>
internal static class EnsembleTool
{
    /// <summary>Waits until <c>status</c> shows a leader and <paramref name="count"/> serving members.</summary>
    public static async Task<JsonElement> WaitForMembersAsync(this TestTool tool, int count, params string[] options)
    {
        CommandResult? last = null;
        await Eventually.HoldsAsync(
            async () => (last = await tool.RunAsync(["status", "--json", .. options])).ExitCode == ExitCodes.Success
                && last.Json.GetProperty("servers").EnumerateArray().Count(static server =>
                    server.GetProperty("lag").ValueKind == JsonValueKind.Number
                        && server.GetProperty("id").ValueKind == JsonValueKind.Number) == count,
            () => $"{last?.Error}\n{last?.Output}");
        return last!.Json;
    }

    /// <summary>Waits until <c>status</c> says that the ensemble can take exactly this many failures.</summary>
    public static async Task WaitForToleranceAsync(this TestTool tool, int failures, params string[] options)
    {
        CommandResult? last = null;
        await Eventually.HoldsAsync(
            async () => $"{(last = await tool.RunAsync(["status", "--json", .. options])).Json.GetProperty("faultTolerance")}" == $"{failures}",
            () => $"{last?.Error}\n{last?.Output}");
    }

    /// <summary>Waits until <c>doctor</c> has a finding of this check and severity that contains <paramref name="text"/>.</summary>
    /// <returns>The whole report, as JSON.</returns>
    public static async Task<string> WaitForFindingAsync(this TestTool tool, string checkAndSeverity, string text)
    {
        CommandResult? last = null;
        await Eventually.HoldsAsync(
            async () => (last = await tool.RunAsync("doctor", "--json")).Json.GetProperty("findings").EnumerateArray().Any(finding =>
                $"{finding.GetProperty("check")} {finding.GetProperty("severity")}" == checkAndSeverity
                && $"{finding.GetProperty("message")} {finding.GetProperty("advice")}".Contains(text, StringComparison.Ordinal)),
            () => $"{last?.Error}\n{last?.Output}");
        return last!.Output;
    }

    /// <summary>
    /// Runs the <c>transfer</c> command. Retries only if the AdminServer gave up after waiting 5 s for the server's event loop.
    /// </summary>
    public static async Task<CommandResult> TransferAsync(this TestTool tool, params string[] arguments)
    {
        CommandResult? last = null;
        await Eventually.HoldsAsync(
            async () => !(last = await tool.RunAsync(["transfer", .. arguments]))
                .Error.Contains("did not respond within", StringComparison.Ordinal),
            () => last!.Error);
        return last!;
    }
}
