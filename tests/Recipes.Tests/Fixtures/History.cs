using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Creates, deletes, recreates and sets znodes at random, while the observing client loses connections and sessions.</summary>
internal sealed class History : IAsyncDisposable
{
    private static readonly string[] Places = ["", "/a", "/a/x", "/a/y", "/b", "/b/x"];

    private readonly ZnodePath _root;
    private readonly Random _random;
    private readonly CoordinationClient _writer;
    private readonly FaultProxy _proxy;
    private readonly SessionEnder _ender;
    private readonly CoordinationClient _client;
    private readonly SortedSet<string> _existing = new(StringComparer.Ordinal);
    private readonly List<IStreamChecker> _checkers;
    private readonly List<IAsyncDisposable> _followers = [];

    /// <summary>Connects the observing client and subscribes every stream checker. The faults do not affect the writer.</summary>
    public History(string server, CoordinationClient writer, int seed, TimeProvider clock)
    {
        _random = new(seed);
        _root = $"/history{seed}";
        _writer = writer;
        _proxy = FaultProxy.Start(server);
        _ender = new(server, _proxy);
        _client = FrozenTime.CreateClient(_proxy.ConnectionString, clock: clock);
        var slow = TimeSpan.FromMilliseconds(3);
        _checkers =
        [
            OfZnode().Following(_client.Observe(_root / "a")),
            OfZnode().Following(_client.Observe(_root / "a"), slow),
            OfZnode().Reading(token => _client.WatchAsync(_root / "a", token)),
            OfChildren().Following(_client.ObserveChildren(_root / "a")),
            OfChildren().Following(_client.ObserveChildren(_root / "a"), slow),
            OfChildren().Reading(token => _client.WatchChildrenAsync(_root, token)),
            new TreeChecker().Following(_client.ObserveTree(_root)),
            new TreeChecker().Following(_client.ObserveTree(_root, new() { BufferSize = 2 }), slow),
            new TreeChecker().Reading(token => _client.WatchTreeAsync(_root, cancellationToken: token)),
            new GroupChecker(_root).Following(_client.CreateGroup(_root)),
            .. Enum.GetValues<CacheScope>().Select(FollowCache),
            FollowValue(),
        ];
    }

    /// <summary>Applies the given number of changes and faults, then waits until every stream checker has seen the final state.</summary>
    public async Task RunAsync(int steps)
    {
        for (int i = 0; i < steps; i++)
        {
            await (_random.Next(10) switch
            {
                0 => CutAsync(),
                1 => EndSessionAsync(),
                2 or 3 when !_proxy.RefusesConnections => WaitUntilAllSeeAsync(),
                4 or 5 => ReplaceAsync(Any()),
                6 or 7 => SetAsync(Any()),
                _ => ToggleAsync(Any()),
            });
        }

        _proxy.RefusesConnections = false;
        await WaitUntilAllSeeAsync();
        Assert.Empty(_checkers.SelectMany(static checker => checker.Faults));
    }

    public async ValueTask DisposeAsync()
    {
        _checkers.ForEach(static checker => checker.Dispose());
        foreach (IAsyncDisposable follower in _followers)
            await follower.DisposeAsync();
        await _client.DisposeAsync();
        await _proxy.DisposeAsync();
    }

    private static ViewChecker<ZnodeView> OfZnode() =>
        new(static view => new(view.Path, view.Freshness, view.Current?.Stat), static stat => stat.Mzxid);

    private static ViewChecker<ChildrenView> OfChildren() =>
        new(static view => new(view.Path, view.Freshness, view.Current?.Stat, view.Current?.Names), static stat => stat.Pzxid);

    private CacheChecker FollowCache(CacheScope scope)
    {
        IZnodeCache cache = _client.CreateCache(_root, scope);
        _followers.Add(cache);
        var checker = new CacheChecker(scope);
        checker.Following(cache);
        return checker;
    }

    private ValueChecker FollowValue()
    {
        ISharedValue<ReadOnlyMemory<byte>> value = _client.CreateSharedBytes(_root / "a");
        _followers.Add(value);
        var checker = new ValueChecker(value);
        checker.Following(value);
        return checker;
    }

    private string Any() => _root + Places[_random.Next(Places.Length)];

    private async Task CutAsync()
    {
        _proxy.RefusesConnections = _random.Next(2) == 0;
        _proxy.CutAll();
        await Task.Delay(_random.Next(30));
    }

    private async Task EndSessionAsync()
    {
        if (_client.Session.Id != 0)
            await _ender.EndAsync(_client.Session.Id);
    }

    private async Task SetAsync(string path)
    {
        if (_existing.Contains(path))
            await _writer.SetAsync(path, BitConverter.GetBytes(_random.Next()));
    }

    private async Task ToggleAsync(string path)
    {
        if (_existing.Contains(path))
            await CommitAsync(Below(path), []);
        else
            await CommitAsync([], [.. Places.Select(place => _root + place).Where(p => !_existing.Contains(p) && new ZnodePath(path).IsAtOrBelow(p))]);
    }

    /// <summary>Deletes a subtree and recreates it in one transaction.</summary>
    private Task ReplaceAsync(string path) => _existing.Contains(path) ? CommitAsync(Below(path), Below(path)) : Task.CompletedTask;

    private string[] Below(string path) => [.. _existing.Where(known => new ZnodePath(known).IsAtOrBelow(path))];

    private async Task CommitAsync(string[] deleted, string[] created)
    {
        IZnodeTransaction transaction = _writer.BeginTransaction();
        foreach (string path in deleted.Reverse())
            transaction.Delete(path);
        foreach (string path in created)
            transaction.Create(path, "new"u8.ToArray());
        Assert.True((await transaction.TryCommitAsync()).Committed);
        _existing.ExceptWith(deleted);
        _existing.UnionWith(created);
    }

    private async Task WaitUntilAllSeeAsync()
    {
        var tree = new SortedDictionary<ZnodePath, Znode>();
        foreach (string path in _existing)
            tree[path] = (await _writer.TryGetAsync(path))!;
        await RecipeFixture.UntilAsync(
            () => Task.FromResult(_checkers.TrueForAll(checker => checker.Faults.Count > 0 || checker.HasSeen(tree))),
            $"every stream shows {string.Join(' ', _existing)}");
    }
}
