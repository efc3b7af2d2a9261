using System.Net.Http.Json;
using Coordination.Testing;

namespace Coordination.Platform.Tests;

/// <summary>Runs LiveBoard, the README's first sample, on Linux and Windows.</summary>
public sealed class LiveBoardTests(Launcher launcher)
{
    private const string Motto = "written-by-the-first-start";

    [Theory]
    [InlineData(Target.Linux)]
    [InlineData(Target.Wine)]
    public async Task LiveBoard_starts_twice_in_a_row_on_the_same_data(Target target)
    {
        using TempDirectory directory = new();
        string[] arguments = ["--data", Launcher.PathOn(target, directory.Path), "--port", "0", "--urls", "http://127.0.0.1:0"];
        await using (RunningProcess first = await launcher.StartAsync(target, Application.LiveBoard, arguments))
        {
            using HttpClient http = await ConnectAsync(first);
            Assert.Contains("<html", await http.GetStringAsync("/"), StringComparison.OrdinalIgnoreCase);
            using HttpResponseMessage response = await http.PutAsJsonAsync("/api/motto", Motto);
            response.EnsureSuccessStatusCode();
        }

        await using RunningProcess second = await launcher.StartAsync(target, Application.LiveBoard, arguments);
        using HttpClient again = await ConnectAsync(second);
        using CancellationTokenSource timeout = new(Hang.Limit);
        using StreamReader events = new(await again.GetStreamAsync("/api/board", timeout.Token));
        string? line;
        do
            line = await events.ReadLineAsync(timeout.Token);
        while (line is not null && !line.Contains(Motto, StringComparison.Ordinal));
        Assert.NotNull(line);
    }

    private static async Task<HttpClient> ConnectAsync(RunningProcess board)
    {
        string line = await board.WaitForLineAsync(static line => line.Split(' ') is ["LiveBoard:", ..], Hang.Limit);
        return new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri(line.Split(' ')[1]) };
    }
}
