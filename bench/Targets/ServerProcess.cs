using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Coordination.Bench.Load;
using Coordination.Bench.Native;

namespace Coordination.Bench.Targets;

/// <summary>A server under measurement: a child process on a free loopback port with a data directory of its own.</summary>
internal sealed class ServerProcess : IDisposable
{
    private const int SignalKill = 9;
    private const int SignalTerminate = 15;
    private const int SignalContinue = 18;
    private const int SignalStop = 19;
    private const int FirstPort = 15_000;
    private const int EndOfPorts = 32_000;
    private static int _portCounter = Random.Shared.Next(EndOfPorts);
    private readonly Func<int, ProcessStartInfo> _start;
    private readonly string _directory;
    private readonly TextWriter _log;
    private Process _process;

    private ServerProcess(string name, IPEndPoint endPoint, string directory, Func<int, ProcessStartInfo> start)
    {
        Name = name;
        EndPoint = endPoint;
        _directory = directory;
        _start = start;
        _log = TextWriter.Synchronized(new StreamWriter(Path.Combine(directory, "output.log")) { AutoFlush = true });
        _process = Run();
    }

    public string Name { get; }

    public IPEndPoint EndPoint { get; }

    public int Id => _process.Id;

    public bool HasExited => _process.HasExited;

    /// <summary>The directory of the server's snapshots and logs.</summary>
    public string DataFiles => Path.Combine(_directory, "data", "version-2");

    /// <summary>The time from the latest start of the process until it granted a session.</summary>
    public TimeSpan TimeToServe { get; private set; }

    public LoadDriver Driver => new(EndPoint, Id);

    public SessionChurn Churn => new(EndPoint, Id);

    /// <summary>Starts a server and waits until it grants a session.</summary>
    /// <param name="directory">An existing directory, which is deleted on disposal.</param>
    /// <param name="start">Returns the command that starts the server on a given port.</param>
    public static ServerProcess Start(string name, string directory, Func<int, ProcessStartInfo> start)
    {
        long startedAt = Stopwatch.GetTimestamp();
        ServerProcess server = Launch(name, directory, FreePort(), start);
        try
        {
            server.AwaitSession(startedAt);
            return server;
        }
        catch
        {
            server.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Like <see cref="Start"/>, but does not wait, because an ensemble member grants no sessions until there is a quorum.
    /// </summary>
    public static ServerProcess Launch(string name, string directory, int port, Func<int, ProcessStartInfo> start) =>
        new(name, new IPEndPoint(IPAddress.Loopback, port), directory, start);

    public IReadOnlyList<string> Output() => File.ReadAllLines(Path.Combine(_directory, "output.log"));

    /// <summary>Stops the process gracefully.</summary>
    public void Stop() => Stop(TimeSpan.FromSeconds(60));

    /// <summary>Kills the process with SIGKILL.</summary>
    public void Kill() => _ = Libc.Kill(_process.Id, SignalKill);

    /// <summary>Starts the program again after <see cref="Kill"/> or <see cref="Stop()"/>, and does not wait for it.</summary>
    public void Relaunch()
    {
        _process.WaitForExit();
        _process.Dispose();
        _process = Run();
    }

    /// <summary>Pauses the process with SIGSTOP. Its connections stay open.</summary>
    public void Pause() => _ = Libc.Kill(_process.Id, SignalStop);

    /// <summary>Resumes the process with SIGCONT.</summary>
    public void Resume() => _ = Libc.Kill(_process.Id, SignalContinue);

    /// <summary>Waits until the server grants a session.</summary>
    public void AwaitSession() => AwaitSession(Stopwatch.GetTimestamp());

    /// <summary>Stops the process gracefully and restarts it with the same data.</summary>
    /// <returns>The time from the new start until the server granted a session.</returns>
    public TimeSpan Restart()
    {
        Stop();
        _process.Dispose();
        long startedAt = Stopwatch.GetTimestamp();
        _process = Run();
        AwaitSession(startedAt);
        return TimeToServe;
    }

    public void Dispose()
    {
        Stop(TimeSpan.FromSeconds(5));
        _process.Dispose();
        _log.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    private void Stop(TimeSpan timeout)
    {
        if (!_process.HasExited)
            _ = Libc.Kill(_process.Id, SignalTerminate);
        if (!_process.WaitForExit(timeout))
            _process.Kill();
        _process.WaitForExit();
    }

    private Process Run()
    {
        ProcessStartInfo info = _start(EndPoint.Port);
        info.WorkingDirectory = _directory;
        info.RedirectStandardOutput = true;
        info.RedirectStandardError = true;
        Process process = Process.Start(info) ?? throw new InvalidOperationException($"{info.FileName} did not start.");
        process.OutputDataReceived += (_, line) => _log.WriteLine(line.Data);
        process.ErrorDataReceived += (_, line) => _log.WriteLine(line.Data);
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        return process;
    }

    // A server that is still starting may accept a connection and never respond, so the timeout starts short.
    private void AwaitSession(long startedAt)
    {
        int timeout = 100;
        while (true)
        {
            if (_process.HasExited || Stopwatch.GetElapsedTime(startedAt) > TimeSpan.FromSeconds(60))
                throw new InvalidOperationException(
                    $"{Name} is not serving requests: {File.ReadAllText(Path.Combine(_directory, "output.log"))}");
            try
            {
                using ControlConnection session = ControlConnection.Open(EndPoint, timeout);
                TimeToServe = Stopwatch.GetElapsedTime(startedAt);
                return;
            }
            catch (Exception error) when (error is SocketException or IOException)
            {
                if (error.GetBaseException() is SocketException { SocketErrorCode: SocketError.WouldBlock or SocketError.TimedOut })
                    timeout = Math.Min(timeout * 2, 10_000);
                Thread.Sleep(2);
            }
        }
    }

    public static int[] FreePorts(int count) => [.. Enumerable.Range(0, count).Select(static _ => FreePort())];

    // Stay below the ephemeral port range. A client that polls a port in that range eventually connects to itself, which keeps the server
    // from listening. Count upward instead of drawing at random, because a server that was just launched has not bound its ports yet.
    public static int FreePort()
    {
        while (true)
        {
            int port = FirstPort + (Interlocked.Increment(ref _portCounter) % (EndOfPorts - FirstPort));
            using var probe = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            try
            {
                probe.Bind(new IPEndPoint(IPAddress.Loopback, port));
                return port;
            }
            catch (SocketException)
            {
                // The port is in use. Try another one.
            }
        }
    }
}
