using System.CommandLine;
using System.Globalization;
using System.Net;
using Coordination.Bench.Load;

namespace Coordination.Bench.Standalone;

/// <summary><c>drive</c>: runs one workload against a server that is already running, for example under a profiler.</summary>
internal static class DriveCommand
{
    public static Command Create()
    {
        var port = new Argument<int>("port") { Description = "The server's port on the loopback interface." };
        var process = new Argument<int>("process") { Description = "The server's process id, used to read its CPU time." };
        var load = new Argument<string>("load") { Description = "The workload: get, set, create, mixed, churn, watch or lock." };
        var sessions = new Option<int>("--sessions") { Description = "Number of sessions.", DefaultValueFactory = _ => 10 };
        var pipeline = new Option<int>("--pipeline") { Description = "Requests in flight per session.", DefaultValueFactory = _ => 10 };
        var size = new Option<int>("--size") { Description = "Value size in bytes.", DefaultValueFactory = _ => 100 };
        var seconds = new Option<double>("--seconds") { Description = "Seconds per run.", DefaultValueFactory = _ => 5 };
        var others = new Option<string[]>("--others")
        {
            Description = "Other ensemble members, each as port:process. Sessions are spread over all servers.",
            AllowMultipleArgumentsPerToken = true,
            DefaultValueFactory = _ => [],
        };
        var times = new Option<int>("--times") { Description = "Number of runs.", DefaultValueFactory = _ => 1 };
        var command = new Command("drive", "Run one workload against a running server, for example to profile it.")
        {
            port, process, load, sessions, pipeline, size, seconds, times, others,
        };
        command.SetAction(arguments =>
        {
            LoadTarget target = TargetOf(arguments.GetValue(port), arguments.GetValue(process), arguments.GetValue(others)!);
            var duration = TimeSpan.FromSeconds(arguments.GetValue(seconds));
            int count = arguments.GetValue(sessions);
            for (int i = 0; i < arguments.GetValue(times); i++)
                Show(Drive(arguments.GetValue(load)!, target, count, arguments.GetValue(pipeline), arguments.GetValue(size), duration));
            return 0;
        });
        return command;
    }

    private static LoadTarget TargetOf(int port, int process, string[] others)
    {
        List<IPEndPoint> endPoints = [new(IPAddress.Loopback, port)];
        List<int> processes = [process];
        foreach (string other in others)
        {
            string[] parts = other.Split(':');
            endPoints.Add(new IPEndPoint(IPAddress.Loopback, int.Parse(parts[0], CultureInfo.InvariantCulture)));
            processes.Add(int.Parse(parts[1], CultureInfo.InvariantCulture));
        }

        return new LoadTarget(endPoints, processes);
    }

    private static Sample Drive(string load, LoadTarget target, int sessions, int pipeline, int size, TimeSpan duration)
    {
        switch (load)
        {
            case "churn":
                return new SessionChurn(target).Drive(sessions, duration);
            case "lock":
                return new LockContest(target).Drive(sessions, duration);
            case "watch":
                using (var watchers = new WatchFanOut(target.Of(0), target.FirstProcess))
                    return watchers.Drive(sessions, (int)(duration.TotalSeconds * 20));
            default:
                var workload = Enum.Parse<Workload>(load, ignoreCase: true);
                return new LoadDriver(target).Drive(new Cell(workload, sessions, pipeline, size), duration);
        }
    }

    private static void Show(Sample sample) => Console.WriteLine(string.Create(
        CultureInfo.InvariantCulture,
        $"{sample.PerSecond:#,0}/s, p50 {sample.P50:#,0.0} µs, p99 {sample.P99:#,0.0} µs, server {sample.ServerCpu:0.00} µs CPU/op, generator CPU {sample.GeneratorLoad:0%}"));
}
