using Coordination.Testing;

namespace Coordination.Browser.Tests;

/// <summary>Three LiveBoard instances shared by the tests of one class. The first instance hosts the server.</summary>
public sealed class ThreeBoards(Chromium chromium) : IAsyncLifetime
{
    private readonly TempDirectory _directory = new("liveboard-");
    private readonly List<Board> _boards = [];
    private Task<Board[]>? _started;

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        foreach (Board board in Enumerable.Reverse(_boards))
            await board.DisposeAsync();
        _directory.Dispose();
    }

    /// <summary>Starts the instances on first use, so that a missing browser skips the test instead of failing the fixture.</summary>
    internal Task<Board[]> GetAsync() => _started ??= StartAsync();

    private async Task<Board[]> StartAsync()
    {
        _boards.Add(await Board.HostAsync(chromium, _directory.Combine("data")));
        _boards.Add(await Board.JoinAsync(chromium, _boards[0].Server));
        _boards.Add(await Board.JoinAsync(chromium, _boards[0].Server));
        foreach (Board board in _boards)
            await board.SeesInstancesAsync(3);
        return [.. _boards];
    }
}
