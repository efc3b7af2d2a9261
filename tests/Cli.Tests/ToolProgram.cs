using System.Diagnostics;
using Coordination.Cli.Recipes;

namespace Coordination.Cli.Tests;

/// <summary>
/// Runs the CLI as a child process. Set <c>COORDINATION_TOOL_PROGRAM</c> to test a published build instead of the local one.
/// </summary>
internal static class ToolProgram
{
    public static string? Published { get; } =
        Environment.GetEnvironmentVariable("COORDINATION_TOOL_PROGRAM") is { Length: > 0 } program ? program : null;

    public static string Executable { get; } = Published ?? Path.Combine(AppContext.BaseDirectory, "Coordination.Cli");

    /// <summary>Runs the tool with a terminal's streams and environment. Cancellation sends SIGTERM.</summary>
    public static async Task<int> RunAsync(string[] arguments, Terminal terminal, CancellationToken cancellationToken)
    {
        var start = new ProcessStartInfo(Executable, arguments)
        {
            WorkingDirectory = terminal.WorkingDirectory,
            UseShellExecute = false,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        start.Environment.Clear();
        foreach ((string name, string value) in terminal.Variables)
            start.Environment[name] = value;

        using Process process = Process.Start(start)!;
        await using CancellationTokenRegistration signal = cancellationToken.Register(() => Posix.Send(process.Id, Posix.Terminate));
        await Task.WhenAll(
            WriteInputAsync(terminal.Input, process.StandardInput.BaseStream),
            process.StandardOutput.BaseStream.CopyToAsync(terminal.Output, CancellationToken.None),
            process.StandardError.BaseStream.CopyToAsync(terminal.Error, CancellationToken.None),
            process.WaitForExitAsync(CancellationToken.None));
        return process.ExitCode;
    }

    private static async Task WriteInputAsync(Stream input, Stream pipe)
    {
        try
        {
            await using (pipe)
                await input.CopyToAsync(pipe, CancellationToken.None);
        }
        catch (IOException)
        {
            // A command can end before it has read all of its input.
        }
    }
}
