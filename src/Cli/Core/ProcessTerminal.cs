using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using System.Text;

namespace Coordination.Cli;

/// <summary>The streams, environment and signals of this process.</summary>
internal sealed class ProcessTerminal : Terminal, IDisposable
{
    private const short PollError = 0x8;
    private const short PollHangUp = 0x10;
    private const short PollWritable = 0x4;

    private readonly Encoding? _consoleEncoding;

    [SetsRequiredMembers]
    public ProcessTerminal()
    {
        Input = Console.OpenStandardInput();
        Output = Console.OpenStandardOutput();
        Error = Console.OpenStandardError();
        IsInputTerminal = !Console.IsInputRedirected;
        IsOutputTerminal = !Console.IsOutputRedirected;
        IsErrorTerminal = !Console.IsErrorRedirected;
        WorkingDirectory = Environment.CurrentDirectory;
        var variables =
            new Dictionary<string, string>(OperatingSystem.IsWindows() ? StringComparer.OrdinalIgnoreCase : StringComparer.Ordinal);
        foreach (DictionaryEntry variable in Environment.GetEnvironmentVariables())
            variables[(string)variable.Key] = (string?)variable.Value ?? "";
        Variables = variables;

        // Force UTF-8 input. Unless the locale is UTF-8, .NET would decode typed characters with a different encoding.
        if (IsInputTerminal && !OperatingSystem.IsWindows() && Console.InputEncoding.CodePage != Encoding.UTF8.CodePage)
            Console.InputEncoding = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false);

        // The tool writes UTF-8, and a Windows console starts with a legacy code page.
        if (OperatingSystem.IsWindows() && (IsOutputTerminal || IsErrorTerminal))
        {
            _consoleEncoding = Console.OutputEncoding;
            Console.OutputEncoding = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false);
        }
    }

    public override bool IsProcess => true;

    public override bool IsKeyAvailable => IsInputTerminal && Console.KeyAvailable;

    public override int Width => (IsOutputTerminal || IsErrorTerminal) && Console.WindowWidth is > 0 and var width ? width : 80;

    // Detects a closed pipe with poll(). The console stream ignores EPIPE, so a streaming command would otherwise never stop.
    public override bool IsOutputClosed
    {
        get
        {
            var output = new PollDescriptor { Descriptor = 1, Events = PollWritable };
            return !IsOutputTerminal && !OperatingSystem.IsWindows() && Poll(ref output, 1, 0) > 0
                && (output.ReturnedEvents & (PollError | PollHangUp)) != 0;
        }
    }

    public override IDisposable OnInterrupt(CancellationTokenSource source) => new Signals(this, source);

    public override async Task<string?> ReadLineAsync(bool hidden, CancellationToken cancellationToken)
    {
        if (!IsInputTerminal)
            return await base.ReadLineAsync(hidden, cancellationToken);

        var line = new StringBuilder();
        try
        {
            while (true)
            {
                ConsoleKeyInfo key = await PollKeyAsync(cancellationToken);
                if (key.Key == ConsoleKey.Enter)
                    return line.ToString();
                if (key.KeyChar == '\u0004')
                    return null;

                bool erases = key.Key == ConsoleKey.Backspace && line.Length > 0;
                if (erases)
                    line.Length--;
                else if (!char.IsControl(key.KeyChar))
                    line.Append(key.KeyChar);
                else
                    continue;
                if (!hidden)
                    await Error.WriteAsync(Encoding.UTF8.GetBytes(erases ? "\b \b" : key.KeyChar.ToString()), cancellationToken);
            }
        }
        finally
        {
            await Error.WriteAsync(Encoding.UTF8.GetBytes(Environment.NewLine), CancellationToken.None);
        }
    }

    public override async Task<ConsoleKeyInfo> ReadKeyAsync(CancellationToken cancellationToken)
    {
        Console.TreatControlCAsInput = true;
        try
        {
            return await Task.Run(static () => Console.ReadKey(intercept: true), cancellationToken);
        }
        finally
        {
            Console.TreatControlCAsInput = false;
        }
    }

    public void Dispose()
    {
        if (_consoleEncoding is not null)
            Console.OutputEncoding = _consoleEncoding;
    }

    // Poll for a key, because a blocking read cannot be canceled and would consume the first key of the shell's next line.
    private static async Task<ConsoleKeyInfo> PollKeyAsync(CancellationToken cancellationToken)
    {
        while (!Console.KeyAvailable)
            await Task.Delay(15, cancellationToken);
        return Console.ReadKey(intercept: true);
    }

    [DllImport("libc", EntryPoint = "poll")]
    private static extern int Poll(ref PollDescriptor descriptor, nuint count, int timeout);

    [StructLayout(LayoutKind.Sequential)]
    private struct PollDescriptor
    {
        public int Descriptor;
        public short Events;
        public short ReturnedEvents;
    }

    private sealed class Signals : IDisposable
    {
        private readonly ProcessTerminal _terminal;
        private readonly CancellationTokenSource _source;
        private readonly PosixSignalRegistration _interrupt;
        private readonly PosixSignalRegistration _terminate;

        public Signals(ProcessTerminal terminal, CancellationTokenSource source)
        {
            (_terminal, _source) = (terminal, source);
            _interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Handle);
            _terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Handle);
        }

        public void Dispose()
        {
            _interrupt.Dispose();
            _terminate.Dispose();
        }

        private void Handle(PosixSignalContext signal)
        {
            _terminal.IsTerminating |= signal.Signal == PosixSignal.SIGTERM;
            signal.Cancel = !_source.IsCancellationRequested;
            _ = _source.CancelAsync();
        }
    }
}
