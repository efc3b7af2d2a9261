using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Coordination.Browser.Tests;

/// <summary>Runs LiveBoard without arguments, and uses the tour's page as a visitor does.</summary>
public sealed class TourTests(Chromium chromium) : IDisposable
{
    private const string Holds = "Holds the lock";

    private readonly TempDirectory _directory = new("liveboard-tour-");

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task The_lock_survives_a_stopped_leader_and_passes_on_with_a_higher_token_after_a_crash()
    {
        await using Board tour = await Board.TourAsync(chromium, _directory.Path);
        await tour["board-3 .lock"].DblClickAsync();
        await Expect(tour["queue b"]).ToHaveTextAsync(["board-1", "board-2", "board-3"]);
        long before = await TokenAsync(tour);

        string stopped = await LeaderAsync(tour);
        await tour["stop-leader"].DblClickAsync();
        await Expect(tour["timeline"]).ToContainTextAsync($"Server {stopped} rejoined. board-1 kept the lock and its token.");
        await Expect(tour["ensemble-outcome"]).ToHaveTextAsync(
            Pattern($@"^Server {await LeaderAsync(tour)} became the leader, [\d.]+ m?s after server {stopped} stopped\.$"));
        await tour.SeesAsync("board-1 .badge", Holds);

        await tour["crash-holder"].DblClickAsync();
        await tour.Page.ReloadAsync();
        await tour.SeesAsync("board-2 .badge", Holds);
        long after = await TokenAsync(tour);
        Assert.True(after > before);

        // A graceful release would take milliseconds, not seconds.
        await Expect(tour["lock-outcome"]).ToHaveTextAsync(Pattern($@"^board-2 took the lock with token {after}, [\d.]+ s after board-1 crashed\.$"));
        await Expect(tour["timeline"]).ToContainTextAsync(Pattern(@"board-[23] was elected, [\d.]+ s after board-1 crashed\."));
        if (Chromium.SavesScreenshot)
            await tour.Page.ScreenshotAsync(new() { Path = Board.RepositoryFile("docs", "images", "liveboard.png"), FullPage = true });

        await Expect(tour["queue b"]).ToHaveTextAsync(["board-2", "board-3", "board-1"]);
        await tour.ClickAsync("board-2 .lock");
        await Expect(tour["lock-outcome"]).ToHaveTextAsync(Pattern(@"^board-3 took the lock with token \d+\.$"));
    }

    [Fact]
    public async Task Repeated_requests_to_break_everything_credit_no_crashed_instance_and_everything_restarts()
    {
        await using Board tour = await Board.TourAsync(chromium, _directory.Path);
        string[] paths = ["instances/board-1", "instances/board-2", "instances/board-3", $"leader/{await LeaderAsync(tour)}"];

        IAPIResponse[] responses = await Task.WhenAll(paths.Concat(paths).Select(path => tour.Page.APIRequest.DeleteAsync($"{tour.Page.Url}api/{path}")));

        Assert.All(responses, static response => Assert.True(response.Ok));
        await Expect(Events(tour, "is restarting")).ToHaveCountAsync(3);
        await Expect(tour["instances .crash:enabled"]).ToHaveCountAsync(3);
        await Expect(tour["instances"].GetByText(Holds)).ToHaveCountAsync(1);
        await Expect(Events(tour, @"^board-\d crashed")).ToHaveCountAsync(3);
        await Expect(Events(tour, "the leader, stopped")).ToHaveCountAsync(1);
        await Expect(Events(tour, "lock.* after")).ToHaveTextAsync([Pattern(@"^The lock became free, [\d.]+ s after board-1 crashed\.")]);
        await Expect(tour["stop-leader"]).ToBeEnabledAsync();
    }

    [Fact]
    public async Task Every_instance_reports_its_configuration_and_a_saved_motto_is_in_the_history()
    {
        const string Root = "/liveboard/config";
        await using Board tour = await Board.TourAsync(chromium, _directory.Path);
        await using Board joined = await Board.JoinAsync(chromium, tour.Server);
        await using CoordinationClient client = TestClient.Create(tour.Server);

        await joined["motto-input"].FillAsync("Tea");
        await joined["motto-input"].PressAsync("Enter");
        await joined.SeesAsync("motto", "Tea");

        Assert.Equal(2, (await new ConfigurationWriter(client, Root).GetHistoryAsync(Cancellation)).Count(static change => change.KeyCount == 1));
        await Eventually.HoldsAsync(
            async () => (await ConfigurationRollout.GetInstancesAsync(client, Root, Cancellation))
                .Count(static instance => instance.State == RolloutState.Applied) == 4,
            static () => "not every instance has reported the motto");
    }

    [Fact]
    public async Task An_instance_that_knows_only_the_first_server_receives_the_motto_as_text_and_succeeds_a_crashed_waiter()
    {
        await using Board tour = await Board.TourAsync(chromium, _directory.Path);
        await using Board joined = await Board.JoinAsync(chromium, tour.Server.Split(',')[0]);
        await joined.SeesInstancesAsync(4);
        await Expect(tour["registered"]).ToContainTextAsync(joined.Name);

        string motto = "<b>Tea</b> &amp; " + new string('x', 100);
        await tour.Page.SetViewportSizeAsync(360, 800);
        await tour["motto-input"].FillAsync(motto);
        await tour["motto-input"].PressAsync("Enter");
        await Expect(tour["instances .motto"]).ToHaveTextAsync([motto, motto, motto]);
        await joined.SeesAsync("motto", motto);
        Assert.True(await tour.Page.EvaluateAsync<bool>("document.documentElement.scrollWidth <= innerWidth"));

        await joined.ClickAsync("take");
        await Expect(tour["queue b"]).ToHaveTextAsync(["board-1", "board-2", joined.Name]);
        await tour.ClickAsync("board-2 .crash");
        await Expect(Events(tour, "^board-2 crashed")).ToHaveCountAsync(1);
        await tour.ClickAsync("board-1 .lock");
        await joined.SeesAsync("lock-badge", Board.HoldsLock);
        await Expect(tour["lock-outcome"]).ToContainTextAsync($"{joined.Name} took the lock");
        await Expect(Events(tour, "board-2 took")).ToHaveCountAsync(0);
        await Expect(tour["crash-holder"]).ToBeDisabledAsync();
    }

    [Fact]
    public async Task Stopping_the_tour_during_a_crash_prints_no_error_and_deletes_its_data()
    {
        await using Board tour = await Board.TourAsync(chromium, _directory.Path);
        Assert.NotEmpty(Directory.GetDirectories(_directory.Path, "coordination-*"));
        await tour.ClickAsync("crash-holder");
        await tour.ClickAsync("stop-leader");
        await Expect(Events(tour, "the leader, stopped")).ToHaveCountAsync(1);

        Assert.Equal(0, await tour.StopAsync());

        Assert.EndsWith("Press Ctrl+C to stop.", tour.Output.TrimEnd(), StringComparison.Ordinal);
        Assert.Empty(Directory.GetDirectories(_directory.Path, "coordination-*"));
        await tour.SeesAsync("link", "Offline");
        await Expect(tour.Page.Locator("button:enabled")).ToHaveCountAsync(0);
    }

    [Fact]
    public async Task A_tour_whose_port_is_taken_uses_free_ports_and_names_them()
    {
        await using Board first = await Board.TourAsync(chromium, _directory.Path);
        string taken = first.Server.Split(',')[0];

        await using Board second = await Board.TourAsync(chromium, _directory.Path, IPEndPoint.Parse(taken).Port);

        string server = second.Server.Split(',')[0];
        Assert.NotEqual(taken, server);
        Assert.Contains($"Connect your applications to {server}.", second.Output, StringComparison.Ordinal);
        await Expect(second["join"]).ToContainTextAsync($"--connect {server}");
        await second.SeesAsync("board-1 .badge", Holds);
    }

    private static Regex Pattern(string pattern) => new(pattern, RegexOptions.None, Hang.Limit);

    private static ILocator Events(Board tour, string pattern) => tour["timeline span"].Filter(new() { HasTextRegex = Pattern(pattern) });

    private static async Task<string> LeaderAsync(Board tour) => (await tour["servers [data-tone=good] b"].InnerTextAsync()).Split(' ')[1];

    private static async Task<long> TokenAsync(Board tour) =>
        long.Parse((await tour["queue [data-tone=good] small"].InnerTextAsync()).Split(' ')[1], CultureInfo.InvariantCulture);
}
