using System.Globalization;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests;

/// <summary>A program of another language that carries out its own recipes on request: Curator's or kazoo's.</summary>
internal sealed class RecipePeer : IAsyncDisposable
{
    private readonly RunningProcess _process;
    private int _asked;

    private RecipePeer(RunningProcess process) => _process = process;

    /// <summary>Starts Curator's.</summary>
    /// <param name="connectionString">The server.</param>
    /// <param name="sessionTimeout">How long its session lives, in seconds.</param>
    /// <returns>The peer, connected.</returns>
    public static Task<RecipePeer> StartCuratorAsync(string connectionString, int sessionTimeout = 10) => StartAsync(
        Peers.Java,
        [
            "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
            .. JavaProgram.Arguments("CuratorRecipes", Peers.CuratorClassPath), connectionString, $"{sessionTimeout}",
        ]);

    /// <summary>Starts kazoo's.</summary>
    /// <param name="connectionString">The server.</param>
    /// <param name="sessionTimeout">How long its session lives, in seconds.</param>
    /// <returns>The peer, connected.</returns>
    public static Task<RecipePeer> StartKazooAsync(string connectionString, int sessionTimeout = 10) => StartAsync(
        Peers.Python, Path.Combine(AppContext.BaseDirectory, "Clients", "kazoo_recipes.py"), connectionString, $"{sessionTimeout}");

    /// <summary>Has a command carried out.</summary>
    /// <param name="command">The command with its arguments.</param>
    /// <returns>Its answer; the task completes when it is known.</returns>
    public async Task<string> AskAsync(string command)
    {
        string number = $"> {Interlocked.Increment(ref _asked)} ";
        await _process.WriteInputAsync($"{number[2..]}{command}\n");
        return (await HearAsync(number))[number.Length..];
    }

    /// <summary>Waits for something a running command tells beside its answer.</summary>
    /// <param name="text">The text, without the command's number.</param>
    /// <returns>A task.</returns>
    public Task HearOfAsync(string text) =>
        HearAsync(line => line.EndsWith(" " + text, StringComparison.Ordinal));

    /// <summary>Kills the program.</summary>
    /// <returns>The session that it leaves behind.</returns>
    public async Task<long> KillAsync()
    {
        long session = long.Parse(await AskAsync("session /"), CultureInfo.InvariantCulture);
        _process.Kill();
        await _process.WaitForExitAsync();
        return session;
    }

    /// <summary>Stops the program where it stands, or lets it go on.</summary>
    /// <param name="signal">Which of both.</param>
    public void Signal(PosixSignalNumber signal) => _process.Signal(signal);

    public ValueTask DisposeAsync() => _process.DisposeAsync();

    private static async Task<RecipePeer> StartAsync(string program, params string[] arguments)
    {
        var peer = new RecipePeer(RunningProcess.Start(program, arguments));
        await peer.HearAsync("> ready");
        return peer;
    }

    private Task<string> HearAsync(string beginning) => HearAsync(line => line.StartsWith(beginning, StringComparison.Ordinal));

    private Task<string> HearAsync(Func<string, bool> wanted) =>
        _process.WaitForLineAsync(wanted, Hang.Limit, TestContext.Current.CancellationToken);
}
