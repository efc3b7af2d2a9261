using System.Diagnostics;
using System.Text;
using Coordination.Cli.Shell;
using Coordination.Testing;

namespace Coordination.Cli.Tests;

/// <summary>
/// A running CLI command. It normally runs in the test process. If <see cref="ToolProgram.Published"/> is set and the command needs no
/// terminal, that executable runs it instead.
/// </summary>
internal sealed class RunningCommand : IAsyncDisposable
{
    private readonly Capture _output = new();
    private readonly Capture _error = new();
    private readonly CancellationTokenSource _interrupt = new();
    private readonly Task<int> _run;

    public RunningCommand(string[] arguments, byte[] input, IReadOnlyDictionary<string, string> variables, string directory, bool isTerminal)
    {
        var terminal = new Terminal
        {
            Input = new MemoryStream(input),
            Output = _output,
            Error = _error,
            Variables = variables,
            WorkingDirectory = directory,
            IsInputTerminal = isTerminal,
            IsOutputTerminal = isTerminal,
            IsErrorTerminal = isTerminal,
        };
        _run = ToolProgram.Published is null || isTerminal
            ? Task.Run(() => Tool.RunAsync(arguments, terminal, _interrupt.Token))
            : ToolProgram.RunAsync(arguments, terminal, _interrupt.Token);
    }

    public string Output => _output.Text;

    public string Error => _error.Text;

    /// <summary>Waits until standard output or standard error contains the text.</summary>
    public async Task WaitForAsync(string text)
    {
        var waited = Stopwatch.StartNew();
        while (true)
        {
            bool ended = _run.IsCompleted;
            if (Output.Contains(text, StringComparison.Ordinal) || Error.Contains(text, StringComparison.Ordinal))
                return;
            Assert.False(ended || waited.Elapsed > Hang.Limit, $"The command did not write '{text}'.\n{Error}\n{Output}");
            await Task.Delay(10);
        }
    }

    public async Task<CommandResult> WaitAsync() => new(await _run.WaitAsync(Hang.Limit), _output.Bytes, Error);

    /// <summary>Cancels the command as Ctrl+C does, and waits for it to end.</summary>
    public async Task<CommandResult> InterruptAsync()
    {
        if (!_run.IsCompleted)
            await _interrupt.CancelAsync();
        return await WaitAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await InterruptAsync();
        _interrupt.Dispose();
        await _output.DisposeAsync();
        await _error.DisposeAsync();
    }

    // Two overrides are enough, because in a subclass MemoryStream forwards all other write methods to them.
    private sealed class Capture : MemoryStream
    {
        private readonly Lock _gate = new();

        public byte[] Bytes
        {
            get
            {
                lock (_gate)
                    return ToArray();
            }
        }

        public string Text => Encoding.UTF8.GetString(Bytes).Replace(Environment.NewLine, "\n", StringComparison.Ordinal);

        public override void Write(byte[] buffer, int offset, int count)
        {
            lock (_gate)
                base.Write(buffer, offset, count);
        }

        public override void WriteByte(byte value) => Write([value], 0, 1);
    }
}
