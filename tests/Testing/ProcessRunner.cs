using System.Diagnostics;

namespace Coordination.Testing;

/// <summary>The result of running a program. If the program timed out and was killed, the exit code is -1.</summary>
public sealed record ProcessResult(int ExitCode, string Output, string Error, bool TimedOut)
{
    /// <summary>The exit code, standard output and standard error, for a failure message.</summary>
    public string Everything => $"exit code {ExitCode}{(TimedOut ? " (timed out)" : "")}\n--- output\n{Output}\n--- error\n{Error}";
}

public sealed record ProcessOptions
{
    /// <summary>The text to write to standard input before closing it. If null, standard input is closed at once.</summary>
    public string? Input { get; init; }

    /// <summary>The time after which the program and its children are killed.</summary>
    public TimeSpan Timeout { get; init; } = Hang.Limit;

    /// <summary>Variables to set on top of the inherited ones; null removes one.</summary>
    public IReadOnlyDictionary<string, string?> Environment { get; init; } = new Dictionary<string, string?>();

    public string? WorkingDirectory { get; init; }

    /// <summary>The maximum number of characters to keep of standard output and of standard error. The oldest text is dropped.</summary>
    public int MaxOutput { get; init; } = 256 * 1024;
}

public static class ProcessRunner
{
    /// <summary>Runs a program and waits until it exits. Cancellation kills it.</summary>
    public static async Task<ProcessResult> RunAsync(
        string file,
        IEnumerable<string> arguments,
        ProcessOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        options ??= new ProcessOptions();
        await using RunningProcess process = RunningProcess.Start(file, arguments, options);
        await process.WriteInputAsync(options.Input ?? "");
        process.CloseInput();

        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(options.Timeout);
        bool timedOut = false;
        try
        {
            await process.WaitForExitAsync(deadline.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            timedOut = true;
            process.Kill();
            await process.WaitForExitAsync(CancellationToken.None);
        }

        return new ProcessResult(timedOut ? -1 : process.ExitCode, process.Output, process.Error, timedOut);
    }

    /// <summary>Runs a program, requires exit code 0, and returns its standard output.</summary>
    /// <exception cref="InvalidOperationException">The program failed or timed out. The message contains its output.</exception>
    public static async Task<string> CheckAsync(
        string file,
        IEnumerable<string> arguments,
        ProcessOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ProcessResult result = await RunAsync(file, arguments, options, cancellationToken);
        return result.ExitCode == 0
            ? result.Output
            : throw new InvalidOperationException($"{file} failed: {result.Everything}");
    }

    internal static ProcessStartInfo StartInfo(string file, IEnumerable<string> arguments, ProcessOptions options)
    {
        var info = new ProcessStartInfo(file, arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
            WorkingDirectory = options.WorkingDirectory ?? "",
        };
        foreach ((string name, string? value) in options.Environment)
            info.Environment[name] = value;
        return info;
    }
}
