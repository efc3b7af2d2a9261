using System.Diagnostics;
using System.Net.Sockets;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Failures;

/// <summary>A process that runs one instance of the measured application, and more on request.</summary>
internal sealed class Application : IDisposable
{
    private const int MaxInstances = 100;
    private readonly ServerProcess _process;
    private readonly List<Instance> _instances;

    /// <summary>Starts the process and waits until it listens.</summary>
    public Application(Func<int, ProcessStartInfo> start)
    {
        string directory = Directory.CreateTempSubdirectory("coordination-bench-application-").FullName;
        _process = ServerProcess.Launch("The application", directory, ServerProcess.FreePort(), start);
        _instances = [new($"http://{_process.EndPoint}")];
        try
        {
            AwaitListening();
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public Instance First => _instances[0];

    public static Application DotNet(string role, params string[] settings) => new(port => new ProcessStartInfo(
        "dotnet", [typeof(Application).Assembly.Location, SdkApplication.Verb, $"--urls=http://127.0.0.1:{port}", $"--Role={role}", .. settings]));

    public async Task<Instance> AddAsync(string role) => new(await First.AskAsync($"/instances/{role}"));

    /// <summary>Returns a different instance on each listed member. Clients choose their member at random, so this may add idle instances.</summary>
    public async Task<Instance[]> PlaceAsync(IReadOnlyList<ServerProcess> members)
    {
        var placed = new Instance[members.Count];
        List<int> open = [.. Enumerable.Range(0, members.Count)];
        for (int i = 0; open.Count > 0; i++)
        {
            if (i == MaxInstances)
                throw new InvalidOperationException($"{members[open[0]].Name} accepts no clients.");
            if (i == _instances.Count)
                _instances.Add(await AddAsync("locks"));
            Reply port = await _instances[i].SendAsync("/member");
            int place = open.FirstOrDefault(index => $"{members[index].EndPoint.Port}" == port.Body, -1);
            if (open.Remove(place))
                placed[place] = _instances[i];
        }

        return placed;
    }

    /// <summary>Kills the process with SIGKILL and waits for its exit.</summary>
    public void Kill()
    {
        if (!_process.HasExited)
            _process.Kill();
        SpinWait.SpinUntil(() => _process.HasExited);
    }

    public void Relaunch()
    {
        _process.Relaunch();
        AwaitListening();
    }

    public void Dispose()
    {
        Kill();
        _process.Dispose();
    }

    private void AwaitListening()
    {
        var clock = Stopwatch.StartNew();
        while (!_process.HasExited && clock.Elapsed.TotalSeconds < 30)
        {
            try
            {
                using var probe = new TcpClient();
                probe.Connect(_process.EndPoint);
                return;
            }
            catch (SocketException)
            {
                Thread.Sleep(20);
            }
        }

        throw new InvalidOperationException($"The application did not start: {string.Join('\n', _process.Output())}");
    }
}
