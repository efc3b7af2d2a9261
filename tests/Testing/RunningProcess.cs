using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Coordination.Testing;

/// <summary>A child process that runs during a test and is killed on disposal.</summary>
public sealed partial class RunningProcess : IAsyncDisposable
{
    private readonly Process _process;
    private readonly OutputTail _output;
    private readonly OutputTail _error;
    private readonly Task _pumps;

    private RunningProcess(Process process, int maxOutput)
    {
        _process = process;
        _output = new OutputTail(maxOutput);
        _error = new OutputTail(maxOutput);
        _pumps = Task.WhenAll(PumpAsync(process.StandardOutput, _output), PumpAsync(process.StandardError, _error));
    }

    public int Id => _process.Id;

    public bool HasExited => _process.HasExited;

    /// <summary>The exit code. If a signal killed the process, it is 128 plus the signal number.</summary>
    public int ExitCode => _process.ExitCode;

    /// <summary>Standard output so far, limited by <see cref="ProcessOptions.MaxOutput"/>.</summary>
    public string Output => _output.ToString();

    /// <summary>Standard error so far, limited by <see cref="ProcessOptions.MaxOutput"/>.</summary>
    public string Error => _error.ToString();

    /// <summary>Starts a program; <see cref="ProcessOptions.Timeout"/> and <see cref="ProcessOptions.Input"/> do not apply.</summary>
    public static RunningProcess Start(string file, IEnumerable<string> arguments, ProcessOptions? options = null)
    {
        options ??= new ProcessOptions();
        Process process = Process.Start(ProcessRunner.StartInfo(file, arguments, options))
            ?? throw new InvalidOperationException($"{file} did not start.");
        return new RunningProcess(process, options.MaxOutput);
    }

    /// <summary>Returns the first line of standard output that satisfies a condition, waiting for it if necessary.</summary>
    /// <exception cref="InvalidOperationException">The process exited or the timeout elapsed before such a line appeared.</exception>
    public async Task<string> WaitForLineAsync(Func<string, bool> condition, TimeSpan timeout, CancellationToken cancellationToken = default)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(timeout);
        try
        {
            return await _output.FindLineAsync(condition, deadline.Token)
                ?? throw new InvalidOperationException($"The program ended without printing the expected line.\n{Output}\n{Error}");
        }
        catch (OperationCanceledException exception) when (!cancellationToken.IsCancellationRequested)
        {
            throw new InvalidOperationException($"No matching line within {timeout}.\n{Output}\n{Error}", exception);
        }
    }

    /// <summary>Waits until a line of standard output or standard error contains a text. Earlier output counts too.</summary>
    /// <exception cref="InvalidOperationException">The process exited or the timeout elapsed before the text appeared.</exception>
    public async Task WaitForTextAsync(string text, TimeSpan timeout, CancellationToken cancellationToken = default)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(timeout);
        Task<string?> output = _output.FindLineAsync(HasText, deadline.Token);
        Task<string?> error = _error.FindLineAsync(HasText, deadline.Token);
        try
        {
            Task<string?> first = await Task.WhenAny(output, error);
            Task<string?> second = first == output ? error : output;
            if (await first is null && await second is null)
                throw new InvalidOperationException($"The program exited without printing '{text}'.\n{Output}\n{Error}");
        }
        catch (OperationCanceledException exception) when (!cancellationToken.IsCancellationRequested)
        {
            throw new InvalidOperationException($"The program did not print '{text}' within {timeout}.\n{Output}\n{Error}", exception);
        }
        finally
        {
            await deadline.CancelAsync();
        }

        bool HasText(string line) => line.Contains(text, StringComparison.Ordinal);
    }

    /// <summary>Writes to standard input, and ignores a closed pipe.</summary>
    public async Task WriteInputAsync(string text)
    {
        try
        {
            await _process.StandardInput.WriteAsync(text);
            await _process.StandardInput.FlushAsync();
        }
        catch (IOException)
        {
            // The process has exited or closed its input. Ignore the error, because the exit code and the output are more informative.
        }
    }

    public void CloseInput()
    {
        try
        {
            _process.StandardInput.Close();
        }
        catch (IOException)
        {
            // The process has exited or has already closed its input.
        }
    }

    /// <summary>Waits until the process exits and its output has been read. Cancellation does not stop the process.</summary>
    public async Task WaitForExitAsync(CancellationToken cancellationToken = default)
    {
        await _process.WaitForExitAsync(cancellationToken);

        // The wait is bounded, because a grandchild process may keep the pipes open.
        await Task.WhenAny(_pumps, Task.Delay(TimeSpan.FromSeconds(2), cancellationToken));
    }

    /// <summary>Kills the program and its children at once (SIGKILL).</summary>
    public void Kill()
    {
        if (!_process.HasExited)
            _process.Kill(entireProcessTree: true);
    }

    /// <summary>Sends SIGTERM, and kills the process if it is still running after the timeout. Returns whether it exited in time.</summary>
    public async Task<bool> StopAsync(TimeSpan timeout)
    {
        Signal(PosixSignalNumber.Terminate);
        using var deadline = new CancellationTokenSource(timeout);
        try
        {
            await WaitForExitAsync(deadline.Token);
            return true;
        }
        catch (OperationCanceledException)
        {
            Kill();
            await WaitForExitAsync();
            return false;
        }
    }

    /// <summary>Sends a signal to the process, but not to its children.</summary>
    public void Signal(PosixSignalNumber signal)
    {
        if (!_process.HasExited)
            _ = NativeKill(_process.Id, (int)signal);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        Kill();
        await WaitForExitAsync();
        _process.Dispose();
    }

    /// <summary>
    /// Reads a pipe on a dedicated thread. On Unix, an asynchronous pipe read blocks a thread-pool thread, and on a busy machine the pool
    /// can take seconds to add a thread, which stalls the test.
    /// </summary>
    private static Task PumpAsync(StreamReader reader, OutputTail tail) => Task.Factory.StartNew(
        () => Pump(reader, tail), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private static void Pump(StreamReader reader, OutputTail tail)
    {
        char[] buffer = new char[4096];
        try
        {
            while (reader.Read(buffer) is > 0 and int count)
                tail.Append(buffer.AsSpan(0, count));
        }
        catch (Exception exception) when (exception is IOException or ObjectDisposedException)
        {
            // The pipe was closed during the read, which counts as the end of the output.
        }
        finally
        {
            tail.Complete();
        }
    }

    [LibraryImport("libc", EntryPoint = "kill", SetLastError = true)]
    private static partial int NativeKill(int processId, int signal);
}

/// <summary>Linux numbers of the signals that tests send.</summary>
public enum PosixSignalNumber
{
    /// <summary>SIGHUP.</summary>
    HangUp = 1,

    /// <summary>SIGINT.</summary>
    Interrupt = 2,

    /// <summary>SIGKILL.</summary>
    Kill = 9,

    /// <summary>SIGTERM.</summary>
    Terminate = 15,

    /// <summary>SIGCONT.</summary>
    Continue = 18,

    /// <summary>SIGSTOP.</summary>
    Stop = 19,
}
