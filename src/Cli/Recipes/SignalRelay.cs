using System.Runtime.InteropServices;

namespace Coordination.Cli.Recipes;

/// <summary>
/// Intercepts signals, which would otherwise end the tool and leave the command running without the lock. Before the command starts, a
/// signal cancels the wait for the lock. Afterward, signals are forwarded to the command.
/// </summary>
internal sealed class SignalRelay : IDisposable
{
    private readonly CancellationTokenSource _interrupted = new();
    private readonly List<IDisposable> _registrations = [];
    private readonly Lock _gate = new();
    private ChildProcess? _child;
    private bool _isDisposed;

    public SignalRelay(bool ownsProcess, CancellationToken cancellationToken)
    {
        _registrations.Add(cancellationToken.Register(() => Receive(Posix.Terminate)));
        if (!ownsProcess)
            return;

        Register(PosixSignal.SIGHUP, Posix.HangUp);
        Register(PosixSignal.SIGINT, Posix.Interrupt);
        Register(PosixSignal.SIGQUIT, Posix.Quit);
        Register(PosixSignal.SIGTERM, Posix.Terminate);
        foreach (int number in OperatingSystem.IsWindows() ? [] : Posix.UserSignals)
            Register((PosixSignal)number, number);
    }

    /// <summary>Canceled by the first signal.</summary>
    public CancellationToken Interrupted => _interrupted.Token;

    /// <summary>The exit code for the most recent signal, by shell convention: 128 plus the signal number.</summary>
    public int ExitCode { get; private set; }

    /// <summary>Starts the command, unless a signal has already arrived. The relay owns and disposes the returned process.</summary>
    public ChildProcess Start(Func<ChildProcess> start)
    {
        lock (_gate)
        {
            Interrupted.ThrowIfCancellationRequested();
            return _child = start();
        }
    }

    public void Dispose()
    {
        _registrations.ForEach(static registration => registration.Dispose());
        lock (_gate)
        {
            _isDisposed = true;
            _child?.Dispose();
            _interrupted.Dispose();
        }
    }

    private void Register(PosixSignal signal, int number) => _registrations.Add(PosixSignalRegistration.Create(signal, context =>
    {
        context.Cancel = true;
        Receive(number);
    }));

    private void Receive(int signal)
    {
        lock (_gate)
        {
            if (_isDisposed)
                return;

            ExitCode = Posix.SignalExitBase + signal;
            _ = _interrupted.CancelAsync();

            // Do not forward a Ctrl+C that the terminal has already sent to the command. Many programs skip their cleanup on a second one.
            if (_child is not null && !OperatingSystem.IsWindows() && !(signal is Posix.Interrupt or Posix.Quit && Posix.IsInForeground()))
                _child.Forward(signal);
        }
    }
}
