using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>A process of the Gateway sample, and a client of it that retries only a 503.</summary>
internal sealed class GatewayInstance : IAsyncDisposable
{
    public const int Devices = 60;

    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(50);

    private readonly CancellationTokenSource _endLoad = new();
    private readonly RunningProcess _process;
    private readonly HttpClient _http;
    private Task _load = Task.CompletedTask;

    public GatewayInstance(string server, params string[] arguments)
    {
        Url = $"http://127.0.0.1:{LoopbackPort.Free()}";
        _process = RunningProcess.Start(
            "dotnet", [SampleTests.Assembly("Gateway"), "--urls", Url, "--ConnectionStrings:Coordination", server, .. arguments]);
        _http = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new(Url), Timeout = Hang.Limit };
    }

    public string Url { get; }

    /// <summary>The commands that this client has sent successfully.</summary>
    public ConcurrentQueue<string> Accepted { get; } = new();

    /// <summary>The commands that this process has run.</summary>
    public IEnumerable<string> Ran =>
        _process.Output.Split('\n').Where(static line => line.StartsWith("Device ", StringComparison.Ordinal)).Select(static line => line.Split(' ')[^1].Trim());

    public Task WaitUntilStartedAsync() => _process.WaitForTextAsync("Application started", Hang.Limit, Cancellation);

    /// <summary>Sends a command once, with the given text after its Host header, and returns the final status.</summary>
    public async Task<string?> SendRawAsync(string device, string rest)
    {
        using var connection = new TcpClient();
        await connection.ConnectAsync(IPAddress.Loopback, _http.BaseAddress!.Port, Cancellation);
        string request = $"POST /devices/{device}?command=a HTTP/1.1\r\nHost: gateway\r\n{rest}";
        await connection.Client.SendAsync(Encoding.ASCII.GetBytes(request), Cancellation);
        using var reader = new StreamReader(connection.GetStream());
        string? line = await reader.ReadLineAsync(Cancellation);
        while (line is "" or "HTTP/1.1 100 Continue")
            line = await reader.ReadLineAsync(Cancellation);
        return line?.Split(' ')[1];
    }

    /// <summary>Waits until the process listens, and then keeps sending commands to it.</summary>
    public async Task StartLoadAsync()
    {
        await WaitUntilStartedAsync();
        _load = SendUntilEndedAsync();
    }

    /// <summary>Sends a command to every device, and returns the URL of the instance that ran each.</summary>
    public Task<string[]> SendToAllAsync() => Task.WhenAll(Enumerable.Range(1, Devices).Select(SendAsync));

    /// <summary>Sends a command once, as another instance forwards it.</summary>
    public async Task<HttpStatusCode> ForwardAsync(int device)
    {
        string command = NewCommand();
        using var request = new HttpRequestMessage(HttpMethod.Post, $"/devices/{device}?command={command}") { Headers = { { "Gateway-Forwarded", "1" } } };
        using HttpResponseMessage response = await _http.SendAsync(request, Cancellation);
        if (response.IsSuccessStatusCode)
            Accepted.Enqueue(command);
        return response.StatusCode;
    }

    public async Task DrainAsync()
    {
        using HttpResponseMessage drained = await _http.PostAsync("/drain", content: null, Cancellation);
        Assert.Equal(HttpStatusCode.OK, drained.StatusCode);
    }

    /// <summary>Drains the instance under load, and then stops the load and the process, as a deployment does.</summary>
    public async Task RetireAsync()
    {
        await DrainAsync();
        await EndLoadAsync();
        await StopAsync();
    }

    public async Task EndLoadAsync()
    {
        await _endLoad.CancelAsync();
        await _load.WaitAsync(Hang.Limit, Cancellation);
    }

    public async Task StopAsync()
    {
        Assert.True(await _process.StopAsync(Hang.Limit));
        Assert.Equal(0, _process.ExitCode);
    }

    public async ValueTask DisposeAsync()
    {
        await _endLoad.CancelAsync();
        await _process.DisposeAsync();
        _http.Dispose();
        await _load.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _endLoad.Dispose();
    }

    private static string NewCommand() => Guid.NewGuid().ToString("N")[^12..];

    private async Task SendUntilEndedAsync()
    {
        using var pace = new PeriodicTimer(Pace);
        for (int i = 0; !_endLoad.IsCancellationRequested && await pace.WaitForNextTickAsync(Cancellation); i++)
            await SendAsync((i * 7 % Devices) + 1);
    }

    private async Task<string> SendAsync(int device)
    {
        string command = NewCommand();
        (HttpStatusCode Status, string Body) reply = (default, "");
        await Eventually.HoldsAsync(
            async () =>
            {
                using HttpResponseMessage response = await _http.PostAsync($"/devices/{device}?command={command}", content: null, Cancellation);
                reply = (response.StatusCode, await response.Content.ReadAsStringAsync(Cancellation));
                return reply.Status != HttpStatusCode.ServiceUnavailable;
            },
            () => $"Device {device} is unavailable through {Url}. {_process.Output}");
        Assert.True(reply.Status == HttpStatusCode.OK, $"Device {device} got {reply.Status} through {Url}. {_process.Output}");
        Accepted.Enqueue(command);
        return reply.Body;
    }
}
