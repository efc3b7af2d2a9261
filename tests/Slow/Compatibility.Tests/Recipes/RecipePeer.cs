using System.Globalization;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests;

/// <summary>A Curator or kazoo process that runs its own recipes on request.</summary>
internal sealed class RecipePeer : IAsyncDisposable
{
    private readonly RunningProcess _process;
    private int _asked;

    private RecipePeer(RunningProcess process) => _process = process;

    /// <summary>Starts a Curator peer and waits until it is connected. The session timeout is in seconds.</summary>
    public static Task<RecipePeer> StartCuratorAsync(string connectionString, int sessionTimeout = 10, ProcessOptions? options = null) => StartAsync(
        options,
        Peers.Java,
        [
            "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
            .. JavaProgram.Arguments("CuratorRecipes", Peers.CuratorClassPath), connectionString, $"{sessionTimeout}",
        ]);

    /// <summary>Starts a kazoo peer and waits until it is connected. The session timeout is in seconds.</summary>
    public static Task<RecipePeer> StartKazooAsync(string connectionString, int sessionTimeout = 10, ProcessOptions? options = null) => StartAsync(
        options,
        Peers.Python, Path.Combine(AppContext.BaseDirectory, "Clients", "kazoo_recipes.py"), connectionString, $"{sessionTimeout}");

    /// <summary>Sends a command with its arguments, and returns the peer's response.</summary>
    public async Task<string> SendCommandAsync(string command)
    {
        string number = $"> {Interlocked.Increment(ref _asked)} ";
        await _process.WriteInputAsync($"{number[2..]}{command}\n");
        return (await ExpectLineAsync(number))[number.Length..];
    }

    /// <summary>Waits until the peer prints a progress line that ends with <paramref name="text"/>.</summary>
    public Task ExpectTextAsync(string text) =>
        ExpectLineAsync(line => line.EndsWith(" " + text, StringComparison.Ordinal));

    /// <summary>Kills the process, and returns the ID of the session that it leaves open.</summary>
    public async Task<long> KillAsync()
    {
        long session = long.Parse(await SendCommandAsync("session /"), CultureInfo.InvariantCulture);
        _process.Kill();
        await _process.WaitForExitAsync();
        return session;
    }

    public void Signal(PosixSignalNumber signal) => _process.Signal(signal);

    public ValueTask DisposeAsync() => _process.DisposeAsync();

    private static async Task<RecipePeer> StartAsync(ProcessOptions? options, string program, params string[] arguments)
    {
        var peer = new RecipePeer(RunningProcess.Start(program, arguments, options));
        await peer.ExpectLineAsync("> ready");
        return peer;
    }

    private Task<string> ExpectLineAsync(string beginning) => ExpectLineAsync(line => line.StartsWith(beginning, StringComparison.Ordinal));

    private Task<string> ExpectLineAsync(Func<string, bool> wanted) =>
        _process.WaitForLineAsync(wanted, Hang.Limit, TestContext.Current.CancellationToken);
}
