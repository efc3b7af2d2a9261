using System.Collections;
using System.Runtime.InteropServices;
using Coordination.Server.Configuration;
using Coordination.Server.Diagnostics;
using Coordination.Server.Hosting;
using Coordination.Server.Runtime;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Storage;
using Coordination.Server.Threading;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Commands;

/// <summary>The arguments of a server that runs in the foreground.</summary>
/// <param name="Definitions">Arguments of the form <c>-Dname=value</c>.</param>
/// <param name="Listening">Called once the server's ports are open.</param>
internal sealed record ServeRequest(
    string? File, IReadOnlyList<string> Definitions, IDictionary Variables, Action<ServerHost, CoordinationServerOptions>? Listening = null);

/// <summary>The server executable. It reads its configuration, serves in the foreground and exits with an <see cref="ExitCode"/>.</summary>
internal static class StandaloneProgram
{
    /// <summary>How long a stop waits for slow clients. It is below the watchdog's limit, so that a client cannot make the stop fail.</summary>
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(Watchdog.StopSeconds - 5);

    /// <summary>Runs the server until a signal or a failure, and returns an <see cref="ExitCode"/>.</summary>
    public static async Task<int> RunAsync(string? file, IReadOnlyList<string> definitions)
    {
        ServeRequest request = new(file, definitions, Environment.GetEnvironmentVariables());
#if WINDOWS_SERVICE
        if (OperatingSystem.IsWindows() && WindowsService.IsCurrentProcess)
            return await WindowsService.RunAsync(request);
#endif
        using LineLoggers loggers = new(Console.OpenStandardOutput(), TimeProvider.System) { WritesPriorities = Journal.IsStandardOutput };
        try
        {
            return await ServeAsync(request, loggers, CancellationToken.None);
        }
        catch (Exception e)
        {
            int code = ExitCode.Of(e);
            string message = code == ExitCode.Unexpected ? e.ToString() : e.Message;
            await Console.Error.WriteLineAsync(Journal.ForStandardError(LogLevel.Error, message));
            return code;
        }
    }

    /// <summary>Runs until a signal, cancellation or a failure. If the server cannot start, pass the exception to <see cref="ExitCode.Of"/>.</summary>
    /// <returns>One of <see cref="ExitCode"/>.</returns>
    public static async Task<int> ServeAsync(ServeRequest request, LineLoggers loggers, CancellationToken stop)
    {
        // Register the signal handlers first, so that a signal during a long recovery is not lost.
        TaskCompletionSource signal = new(TaskCreationOptions.RunContinuationsAsynchronously);
        using PosixSignalRegistration terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, OnSignal);
        using PosixSignalRegistration interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, OnSignal);
        using PosixSignalRegistration? hangUp = HangUpSignal.Register(loggers, () => signal.TrySetResult());
        await using CancellationTokenRegistration cancel = stop.Register(() => signal.TrySetResult());

        OpenSsl.Require();
        ServerConfiguration configuration = ServerConfiguration.Read(request.File, request.Definitions, request.Variables);
        loggers.Level = configuration.Options.LogLevel;
        ServerLog log = new(loggers.CreateLogger("Coordination.Server"), new MonotonicClock(TimeProvider.System));
        foreach (string warning in configuration.Warnings)
            log.Configuration(warning);

        WatchedDisk disk = new(PhysicalDisk.Instance);
        ProcessEnd end = new(signal.Task, loggers.Dispose, Program.Exit);
        using Watchdog watchdog = new(loggers.CreateLogger("Coordination.Server"), disk.DescribeWait, end);
        watchdog.Start();
        ServerEnvironment environment = new() { Loggers = loggers, OptionsAreValid = true, Disk = disk, Watchdog = watchdog };
        using CancellationTokenSource starting = new();
        Task<ServerHost> start = ServerHost.StartAsync(configuration.Options, environment, starting.Token);
        if (await Task.WhenAny(start, signal.Task) == signal.Task)
            await starting.CancelAsync();
        try
        {
            await start;
        }
        catch (OperationCanceledException) when (starting.IsCancellationRequested)
        {
            log.StoppedEarly();
            return ExitCode.Stopped;
        }

        await using ServerHost server = await start;
        request.Listening?.Invoke(server, configuration.Options);

        // Do not wait for a quorum: the other members may start only after this one has.
        if (request.Variables[SystemdNotification.Variable] is string { Length: > 0 } systemd)
            SystemdNotification.SendReady(systemd, loggers.CreateLogger("Coordination.Server"));
        using CancellationTokenSource ending = new();
        _ = new MemoryTrimmer(() => server.EndedConnections, environment.Time).RunAsync(ending.Token);
        _ = ResidentMemory.WatchAsync(environment.Time, ending.Token);
        Task ended = await Task.WhenAny(signal.Task, server.Faulted);
        await ending.CancelAsync();
        if (ended == server.Faulted)
            return ExitCode.Of(await server.Faulted);

        using CancellationTokenSource draining = new(DrainTimeout, TimeProvider.System);
        await server.StopAsync(draining.Token);
        return server.Faulted.IsCompleted ? ExitCode.Of(await server.Faulted) : ExitCode.Stopped;

        void OnSignal(PosixSignalContext context)
        {
            context.Cancel = true;
            signal.TrySetResult();
        }
    }
}
