using System.Diagnostics;
using System.Globalization;
using System.Net;
using Coordination.Bench.Native;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Clients;

/// <summary>The result of one sample of a client.</summary>
/// <param name="PerSecond">Operations per second.</param>
/// <param name="P99">The p99 latency in microseconds, or 0 if it was not measured.</param>
/// <param name="Cpu">The CPU time of the whole client process, in microseconds per operation.</param>
/// <param name="Allocated">The bytes that all its threads allocated per operation, or 0 if they were not measured.</param>
internal readonly record struct ClientSample(double PerSecond, double P99, double Cpu, double Allocated);

/// <summary>
/// A client process that accepts the commands of <see cref="SdkClientProgram"/>. Each client has its own process, so that its CPU time can be
/// measured separately.
/// </summary>
internal sealed class ClientProcess : IDisposable
{
    private const string Jars = "/usr/share/java";
    private static readonly string[] JarNames = ["zookeeper", "curator-recipes", "curator-framework", "curator-client"];
    private readonly Process _process;

    private ClientProcess(string name, ProcessStartInfo info)
    {
        Name = name;
        info.UseShellExecute = false;
        info.RedirectStandardInput = true;
        info.RedirectStandardOutput = true;
        _process = Process.Start(info) ?? throw new InvalidOperationException($"{name} did not start.");
    }

    /// <summary>Whether Debian's Curator, ZooKeeper and a Java compiler are installed.</summary>
    public static bool JavaIsInstalled => File.Exists("/usr/bin/javac") && JarNames.All(static name => File.Exists($"{Jars}/{name}.jar"));

    public string Name { get; }

    public static ClientProcess Coordination() =>
        new(KnownServers.CoordinationName,
            new ProcessStartInfo("dotnet") { ArgumentList = { typeof(ClientProcess).Assembly.Location, "client-peer" } });

    /// <summary>Compiles the Java client, which uses Curator, into <paramref name="directory"/> and starts it.</summary>
    public static ClientProcess Java(string directory)
    {
        string classPath = string.Join(':', JarNames.Select(static name => $"{Jars}/{name}.jar"));
        string source = Path.Combine(KnownServers.RepositoryRoot(), "bench", "Clients", "java", "ClientPeer.java");
        using Process compiler = Process.Start("javac", ["-d", directory, "-cp", classPath, source]);
        compiler.WaitForExit();
        if (compiler.ExitCode != 0)
            throw new InvalidOperationException($"{source} does not compile.");
        return new("Java", new ProcessStartInfo("java") { ArgumentList = { "-cp", $"{classPath}:{directory}", "ClientPeer" } });
    }

    /// <summary>Runs one workload. Opening and closing the sessions is not measured.</summary>
    /// <param name="work"><c>lock</c>, <c>release</c>, <c>get</c>, <c>queue</c> or <c>worker</c>.</param>
    /// <param name="count">The number of lock contenders, of requests in flight or of queued items.</param>
    public ClientSample Drive(string work, IPEndPoint server, int count, TimeSpan duration)
    {
        NotifyAll(string.Create(CultureInfo.InvariantCulture, $"{work} {server} {count} {duration.TotalSeconds}"));
        Expect("ready");
        double before = ProcessUsage.CpuSecondsOf(_process.Id);
        NotifyAll("");
        long[] statistics = [.. ReadOutputLine().Split(' ').Select(static metricOf => long.Parse(metricOf, CultureInfo.InvariantCulture))];
        double cpu = ProcessUsage.CpuSecondsOf(_process.Id) - before;
        NotifyAll("");
        Expect("closed");
        double operations = statistics[0];
        return new(operations * 1e9 / statistics[1], statistics[2] / 1e3, cpu * 1e6 / operations, statistics[3] / operations);
    }

    public void Dispose()
    {
        if (!_process.HasExited)
            _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
    }

    private void NotifyAll(string line)
    {
        _process.StandardInput.WriteLine(line);
        _process.StandardInput.Flush();
    }

    private string ReadOutputLine() =>
        _process.StandardOutput.ReadLine() ?? throw new InvalidOperationException($"The {Name} client exited unexpectedly. See its output above.");

    private void Expect(string response)
    {
        string received = ReadOutputLine();
        if (received != response)
            throw new InvalidOperationException($"Expected '{response}' from the {Name} client but received '{received}'.");
    }
}
