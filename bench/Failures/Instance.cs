using System.Diagnostics;

namespace Coordination.Bench.Failures;

/// <param name="Body">The response, or null if the request failed.</param>
internal sealed record Reply(string? Body, double Seconds)
{
    public bool Failed => Body is null;
}

/// <summary>The HTTP endpoints of an application instance, which has its own session.</summary>
internal sealed class Instance(string url)
{
    /// <summary>The time between two requests to an endpoint.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(45) };

    public static string NewLockName() => Guid.NewGuid().ToString("N");

    /// <summary>Sends a request that must succeed, and returns the response.</summary>
    public async Task<string> AskAsync(string path) =>
        (await SendAsync(path)).Body ?? throw new InvalidOperationException($"The request to {url}{path} failed.");

    public async Task<Reply> SendAsync(string path)
    {
        long startedAt = Stopwatch.GetTimestamp();
        string? body;
        try
        {
            using HttpResponseMessage response = await Http.PostAsync(url + path, content: null);
            body = response.IsSuccessStatusCode ? await response.Content.ReadAsStringAsync() : null;
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException)
        {
            body = null;
        }

        return new(body, Stopwatch.GetElapsedTime(startedAt).TotalSeconds);
    }
}
