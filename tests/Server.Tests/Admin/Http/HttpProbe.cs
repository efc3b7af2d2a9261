using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json;
using Coordination.Server.Hosting;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Tests.Admin.Http;

internal static class HttpProbe
{
    private static readonly HttpClient Client = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Hang.Limit };

    public static CoordinationServerOptions Options(string directory)
    {
        CoordinationServerOptions options = TestServer.Options(directory);
        (options.Admin.Port, options.Prometheus.Port) = (0, 0);
        return options;
    }

    public static Task<HttpReply> GetAsync(this ServerHost server, string path, string? authorization = null) =>
        SendAsync(HttpMethod.Get, $"http://{server.Http!.AdminEndpoint}{path}", authorization);

    public static Task<HttpReply> PostAsync(this ServerHost server, string path, string? authorization, byte[] body) =>
        SendAsync(HttpMethod.Post, $"http://{server.Http!.AdminEndpoint}{path}", authorization, body);

    public static Task<HttpReply> ScrapeAsync(this ServerHost server) => SendAsync(HttpMethod.Get, $"http://{server.Http!.MetricsEndpoint}/metrics");

    /// <summary>Fetches the Prometheus metrics, keyed by name and labels.</summary>
    public static async Task<Dictionary<string, double>> SamplesAsync(this ServerHost server) =>
        (await server.ScrapeAsync()).Text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Where(static line => line[0] != '#').ToDictionary(
            static line => line[..line.LastIndexOf(' ')],
            static line => double.Parse(line[line.LastIndexOf(' ')..], CultureInfo.InvariantCulture));

    public static async Task<Dictionary<string, string>> MntrAsync(this ServerHost server) =>
        (await FourLetterWord.SendCommandAsync(server.Endpoint.Port, "mntr", TestContext.Current.CancellationToken))
        .Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => line.Split('\t'))
            .ToDictionary(static pair => pair[0], static pair => pair[1]);

    /// <summary>Repeats a request until its reply has the given status and contains the given text.</summary>
    public static async Task AwaitReplyAsync(this ServerHost server, string path, HttpStatusCode status, string text)
    {
        HttpReply? last = null;
        await Eventually.HoldsAsync(
            async () => (last = await server.GetAsync(path)).Status == status && last.Text.Contains(text, StringComparison.Ordinal),
            Hang.Limit, () => $"{path}: {last?.Status} {last?.Text}", TestContext.Current.CancellationToken);
    }

    public static async Task<HttpReply> SendAsync(
        HttpMethod method, string url, string? authorization = null, byte[]? body = null, HttpClient? client = null)
    {
        using HttpRequestMessage request = new(method, url) { Content = body is null ? null : new ByteArrayContent(body) };
        if (authorization is not null)
            request.Headers.TryAddWithoutValidation("Authorization", authorization);
        using HttpResponseMessage response = await (client ?? Client).SendAsync(request, TestContext.Current.CancellationToken);
        return new HttpReply(
            response.StatusCode,
            await response.Content.ReadAsByteArrayAsync(TestContext.Current.CancellationToken),
            response.Headers.Concat(response.Content.Headers).ToDictionary(static header => header.Key, static header => header.Value.First()));
    }
}

internal sealed record HttpReply(HttpStatusCode Status, byte[] Body, Dictionary<string, string> Headers)
{
    public string Text => Encoding.UTF8.GetString(Body);

    public JsonElement Json => JsonElement.Parse(Body);

    public string? Error => Json.GetProperty("error").GetString();
}
