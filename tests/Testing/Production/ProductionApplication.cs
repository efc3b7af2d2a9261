namespace Coordination.Testing;

/// <summary>A running instance of tests/Slow/ProductionApp.</summary>
public sealed class ProductionApplication(RunningProcess process, HttpClient http, Uri address)
{
    public RunningProcess Process { get; } = process;

    /// <summary>Returns the body of a response.</summary>
    /// <exception cref="HttpRequestException">The request failed. The message contains the application's log.</exception>
    public async Task<string> GetAsync(string path)
    {
        (bool isSuccess, string body) = await SendAsync(path);
        return isSuccess ? body : throw new HttpRequestException($"{path} failed: {body}\n{Process.Output}");
    }

    /// <summary>Repeats a request until its response has the expected body.</summary>
    public Task WaitForAsync(string path, string expected) =>
        Eventually.HoldsAsync(async () => (await SendAsync(path)).Body == expected, () => $"{path} is not '{expected}'.\n{Process.Output}");

    /// <summary>Sends a request that may fail.</summary>
    public async Task<(bool IsSuccess, string Body)> SendAsync(string path)
    {
        using HttpResponseMessage response = await http.GetAsync(new Uri(address, path), CurrentTest.Cancellation);
        return (response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync(CurrentTest.Cancellation));
    }
}
