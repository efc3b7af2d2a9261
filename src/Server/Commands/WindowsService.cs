#if WINDOWS_SERVICE
using System.Runtime.Versioning;
using System.Text;
using System.Text.Json;
using Coordination.Server.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Hosting.WindowsServices;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Commands;

/// <summary>Runs the server under the Windows service control manager, and logs to the Application event log.</summary>
[SupportedOSPlatform("windows")]
internal static class WindowsService
{
    private const string Name = "Coordination";

    public static bool IsCurrentProcess => WindowsServiceHelpers.IsWindowsService();

    public static async Task<int> RunAsync(ServeRequest request)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = Name });
        builder.Services.AddWindowsService(static options => options.ServiceName = Name);
        builder.Logging.SetMinimumLevel(LogLevel.Trace).AddFilter("Microsoft", LogLevel.Warning);
        using IHost host = builder.Build();

        // Windows allows a service 30 seconds to start, and recovery can take longer. So the service starts before the server does.
        await host.StartAsync(CancellationToken.None);
        CancellationToken stop = host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        int code = await ServeAsync(request, host.Services.GetRequiredService<ILoggerFactory>(), stop);

        // Windows restarts only a service that exits without reporting a stop. The other failures need an operator.
        if (code is ExitCode.Unexpected or ExitCode.AddressRefused && !stop.IsCancellationRequested)
            Environment.Exit(code);

        ((WindowsServiceLifetime)host.Services.GetRequiredService<IHostLifetime>()).ExitCode = code;
        await host.StopAsync(CancellationToken.None);
        return code;
    }

    private static async Task<int> ServeAsync(ServeRequest request, ILoggerFactory eventLog, CancellationToken stop)
    {
        using LineLoggers loggers = new(new EventLogStream(eventLog), TimeProvider.System) { AsJson = true };
        try
        {
            if (!File.Exists(request.File) || !Path.IsPathFullyQualified(request.File))
                throw new ServerConfigurationException($"The service needs the full path of a readable zoo.cfg, but got '{request.File}'.");

            // A service starts in System32, where a relative dataDir must not end up.
            Directory.SetCurrentDirectory(Path.GetDirectoryName(request.File)!);
            return await StandaloneProgram.ServeAsync(request, loggers, stop);
        }
        catch (Exception e)
        {
            int code = ExitCode.Of(e);
            Log(eventLog.CreateLogger("Coordination.Server"), LogLevel.Critical, 0, code == ExitCode.Unexpected ? e.ToString() : e.Message);
            return code;
        }
    }

    private static void Log(ILogger logger, LogLevel level, int id, string message)
    {
        try
        {
            logger.Log(level, id, message, null, static (text, _) => text);
        }
        catch (AggregateException)
        {
            // The event log is full or stopped. The server keeps running.
        }
    }

    /// <summary>Turns JSON lines into events on the thread of <see cref="LineLoggers"/>, because a write to the event log can block.</summary>
    private sealed class EventLogStream(ILoggerFactory eventLog) : MemoryStream
    {
        public override void Flush()
        {
            foreach (string line in Encoding.UTF8.GetString(ToArray()).Split('\n', StringSplitOptions.RemoveEmptyEntries))
            {
                JsonElement entry = JsonElement.Parse(line);
                ILogger logger = eventLog.CreateLogger(entry.GetProperty("category").ToString());
                LogLevel level = Enum.Parse<LogLevel>(entry.GetProperty("level").ToString());
                Log(logger, level, entry.GetProperty("eventId").GetInt32(), entry.GetProperty("message").ToString());
            }

            SetLength(0);
        }
    }
}
#endif
