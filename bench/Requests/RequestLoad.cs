using System.Diagnostics;
using System.Globalization;
using System.Net;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Requests;

/// <param name="Bytes">What the application allocated for each request.</param>
internal readonly record struct RequestRun(double PerSecond, double Bytes);

/// <summary>Connections that each pay for one new order after another.</summary>
internal sealed class RequestLoad(ServerProcess application) : IDisposable
{
    private const int MaxWarmUps = 30;

    private static long _lastOrder;

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new($"http://{application.EndPoint}") };

    public string Name => application.Name;

    /// <summary>Runs until the application's tiered compilation has nearly stopped.</summary>
    public async Task WarmUpAsync(int connections)
    {
        while (!application.Output().Any(static line => line.Contains("Application started", StringComparison.Ordinal)))
        {
            if (application.HasExited)
                throw new InvalidOperationException($"{Name} did not start: {string.Join('\n', application.Output())}");
            await Task.Delay(50);
        }

        TimeSpan step = TimeSpan.FromSeconds(1);
        for (int run = 0, quietRuns = 0; run < MaxWarmUps && quietRuns < 2; run++)
        {
            long compiling = await ReadAsync("/compiling");
            await RunAsync(connections, step);
            quietRuns = TimeSpan.FromTicks(await ReadAsync("/compiling") - compiling) < step / 20 ? quietRuns + 1 : 0;
        }
    }

    public async Task<RequestRun> RunAsync(int connections, TimeSpan duration)
    {
        long allocated = await ReadAsync("/allocated");
        long start = Stopwatch.GetTimestamp();
        int requests = (await Task.WhenAll(Enumerable.Range(0, connections).Select(_ => CallAsync(start, duration)))).Sum();
        double seconds = Stopwatch.GetElapsedTime(start).TotalSeconds;
        return new(requests / seconds, (double)(await ReadAsync("/allocated") - allocated) / requests);
    }

    public void Dispose()
    {
        _http.Dispose();
        application.Dispose();
    }

    private async Task<int> CallAsync(long start, TimeSpan duration)
    {
        int requests = 0;
        for (; Stopwatch.GetElapsedTime(start) < duration; requests++)
        {
            using HttpResponseMessage response = await _http.PostAsync($"/orders/{Interlocked.Increment(ref _lastOrder)}/pay", content: null);
            if (response.StatusCode != HttpStatusCode.OK)
                throw new InvalidOperationException($"{Name} answered {response.StatusCode}: {await response.Content.ReadAsStringAsync()}");
        }

        return requests;
    }

    private async Task<long> ReadAsync(string path) => long.Parse(await _http.GetStringAsync(path), CultureInfo.InvariantCulture);
}
