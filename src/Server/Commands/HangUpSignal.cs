using System.Runtime.InteropServices;
using Coordination.Server.Storage;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Commands;

/// <summary>Handles SIGHUP, which a terminal sends when it closes, and which log rotation sends to a service.</summary>
internal static class HangUpSignal
{
    /// <summary>The process id of a container's main process, which is a service even if the container has a terminal.</summary>
    private const int ContainerMain = 1;

    /// <summary>This has no effect under <c>nohup</c>, because .NET installs no handler for a signal that is already ignored.</summary>
    /// <returns>Null on Windows, where the signal always means that the console is closing.</returns>
    public static PosixSignalRegistration? Register(ILoggerFactory loggers, Action stop)
    {
        if (OperatingSystem.IsWindows())
            return null;

        // Check now, because the terminal may or may not be gone when the signal arrives.
        bool endsWithTerminal = Environment.ProcessId != ContainerMain && HasControllingTerminal();
        return PosixSignalRegistration.Create(PosixSignal.SIGHUP, context =>
        {
            context.Cancel = true;
            ILogger logger = loggers.CreateLogger("Coordination.Server");
            if (endsWithTerminal)
            {
                ProcessLog.LogHangUpStops(logger);
                stop();
            }
            else
            {
                ProcessLog.LogHangUpIgnored(logger);
            }
        });
    }

    /// <summary>Unlike a check of the standard streams, this also finds the terminal of a command whose streams are redirected.</summary>
    private static bool HasControllingTerminal()
    {
        int descriptor = Posix.Open("/dev/tty", Posix.ReadOnly);
        if (descriptor < 0)
            return false;

        _ = Posix.Close(descriptor);
        return true;
    }
}
