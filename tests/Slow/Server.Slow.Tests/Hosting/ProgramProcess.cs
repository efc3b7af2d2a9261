using System.Net;
using System.Text.RegularExpressions;
using Coordination.Testing;

namespace Coordination.Server.Tests.Hosting;

/// <summary>The server executable in its own process, optionally run by a wrapper such as strace.</summary>
internal sealed partial class ProgramProcess : IAsyncDisposable
{
    private ProgramProcess(RunningProcess process) => Process = process;

    /// <summary>The server's process, or the wrapper's process if there is a wrapper.</summary>
    public RunningProcess Process { get; }

    /// <summary>
    /// Starts the server with its configuration file and data in <paramref name="directory"/>. <paramref name="lines"/> are extra
    /// configuration lines, and <paramref name="front"/> is an optional wrapper command.
    /// </summary>
    public static ProgramProcess Start(TempDirectory directory, string lines = "", params string[] front)
    {
        string file = directory.Combine("zoo.cfg");
        File.WriteAllText(
            file,
            $"clientPort=0\nclientPortAddress=127.0.0.1\ntickTime=2000\npreAllocSize=64\n4lw.commands.whitelist=*\ndataDir={directory.Combine("data")}\n{lines}\n");
        string[] command = [.. front, .. ServerProgram.Command, file];
        return new ProgramProcess(RunningProcess.Start(command[0], command[1..]));
    }

    /// <summary>Waits until the server accepts clients. Returns its client endpoint, or null if the process exited first.</summary>
    public async Task<IPEndPoint?> ServesAsync()
    {
        try
        {
            string serving = await Process.WaitForLineAsync(
                static text => Endpoint().IsMatch(text), Hang.Limit, TestContext.Current.CancellationToken);
            return IPEndPoint.Parse(Endpoint().Match(serving).Groups["endpoint"].Value);
        }
        catch (InvalidOperationException exception)
        {
            // The process's standard output closes shortly before it exits.
            try
            {
                await ExitCodeAsync();
            }
            catch (TimeoutException)
            {
                throw exception;
            }

            return null;
        }
    }

    public async Task<int> ExitCodeAsync()
    {
        await Process.WaitForExitAsync(TestContext.Current.CancellationToken).WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);
        return Process.ExitCode;
    }

    public ValueTask DisposeAsync() => Process.DisposeAsync();

    [GeneratedRegex(@"Serving (?<endpoint>[0-9.:]+),", RegexOptions.ExplicitCapture, 5000)]
    private static partial Regex Endpoint();
}
