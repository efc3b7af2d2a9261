using System.Text;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>After a reconnect, a subtree watch reports every difference without reading the whole subtree again.</summary>
/// <remarks><c>omitsValues</c> is true if the server can return the stats of many znodes without their data.</remarks>
public abstract class ResyncContract(CoordinationServerFixture server, bool omitsValues) : IAsyncLifetime
{
    private static readonly byte[] Small = "a small value"u8.ToArray();
    private static readonly byte[] Large = Encoding.UTF8.GetBytes("a large value".PadRight(4000));
    private static readonly Acl[] Unreadable = [new(Permissions.Admin, "world", "anyone")];

    private readonly string _chroot = "/" + Guid.NewGuid().ToString("N");
    private CoordinationClient _writer = null!;
    private FaultProxy _proxy = null!;
    private int _requests;
    private int _smallValues;
    private int _largeValues;

    public async ValueTask InitializeAsync()
    {
        _writer = server.Connect(chroot: _chroot);
        _proxy = FaultProxy.Start(server.ConnectionString);
        await _writer.CreateAsync("/t", cancellationToken: Cancellation);
    }

    public async ValueTask DisposeAsync()
    {
        await _writer.DisposeAsync();
        await _proxy.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    [Fact]
    public async Task Resync_of_5000_unchanged_znodes_takes_fewer_than_100_requests()
    {
        await CreateAsync(Enumerable.Range(0, 500).Select(static i => $"/t/{i}"), Small);
        await CreateAsync(Enumerable.Range(0, 4500).Select(static i => $"/t/{i % 500}/{i}"), Small);
        await using CoordinationClient client = server.ClientOf(_proxy.ConnectionString + _chroot);
        using var changes = new Recorder<TreeChange>(client.ObserveTree("/t"));
        await DisconnectAsync(changes);

        Assert.Empty(await ReconnectAsync(changes));

        Assert.InRange(_requests, 1, 99);
        Assert.Equal(omitsValues ? 0 : 5000, _smallValues);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Resync_finds_every_kind_of_change_without_reading_a_large_unchanged_value(bool losesSession)
    {
        await CreateAsync(["/t/large", "/t/large/child"], Large);
        await CreateAsync(["/t/set", "/t/leaf", "/t/gone", "/t/gone/child", "/t/again", "/t/swap", "/t/swap/old", "/t/revoked"], Small);
        await CreateAsync(["/t/revoked-large", "/t/again-large"], new byte[4000]);
        await _writer.CreateAsync("/t/granted", Small, cancellationToken: Cancellation);
        await _writer.SetAclAsync("/t/granted", Unreadable, cancellationToken: Cancellation);
        ObservedTimeProvider clock = new();
        await using CoordinationClient client = server.ClientOf(_proxy.ConnectionString + _chroot, clock: clock);
        using var changes = new Recorder<TreeChange>(client.ObserveTree("/t"));
        await DisconnectAsync(changes);
        SessionInfo before = client.Session;
        if (losesSession)
            await clock.AdvanceUntilAsync(before.Timeout, () => before.Lost.IsCancellationRequested, "the session is lost");

        TransactionOutcome outcome = await _writer.BeginTransaction()
            .Set("/t/set", Small).Create("/t/leaf/new").Delete("/t/gone/child").Delete("/t/gone")
            .Delete("/t/again").Create("/t/again", Small).Delete("/t/again-large").Create("/t/again-large", new byte[4000])
            .Delete("/t/swap/old").Create("/t/swap/new")
            .TryCommitAsync(Cancellation);
        Assert.True(outcome.Committed);
        await _writer.SetAclAsync("/t/revoked", Unreadable, cancellationToken: Cancellation);
        await _writer.SetAclAsync("/t/revoked-large", Unreadable, cancellationToken: Cancellation);
        await _writer.SetAclAsync("/t/granted", Acl.Open, cancellationToken: Cancellation);

        string[] expected =
        [
            "Deleted /t/swap/old", "Deleted /t/revoked-large", "Deleted /t/revoked", "Deleted /t/gone/child", "Deleted /t/gone",
            "Deleted /t/again", "Created /t/again", "Deleted /t/again-large", "Created /t/again-large", "Created /t/granted",
            "Created /t/leaf/new", "Updated /t/set", "Created /t/swap/new",
        ];
        Assert.Equal(expected, await ReconnectAsync(changes));
        Assert.Equal(0, _largeValues);
        Assert.Equal(losesSession, client.Session.Id != before.Id);

        await _writer.SetAsync("/t/large", Small, cancellationToken: Cancellation);
        TreeChange later = await changes.NextAsync();
        Assert.Equal(Large, later.Before!.Data.ToArray());
    }

    [Fact]
    public async Task Resync_ignores_znodes_deeper_than_MaxDepth()
    {
        await CreateAsync(["/t/a", "/t/a/deep"], Large);
        await using CoordinationClient client = server.ClientOf(_proxy.ConnectionString + _chroot);
        using var changes = new Recorder<TreeChange>(client.ObserveTree("/t", new() { MaxDepth = 1 }));
        await DisconnectAsync(changes);
        await CreateAsync(["/t/a/deeper", "/t/b"], Small);

        Assert.Equal(["Created /t/b"], await ReconnectAsync(changes));
        Assert.Equal(0, _largeValues);
    }

    [Theory]
    [InlineData(1024, 1_000_000)]
    [InlineData(1_000_000, 5000)]
    public async Task Resync_splits_a_batch_that_exceeds_the_request_or_reply_size_limit(int maxRequestSize, int maxReplySize)
    {
        await CreateAsync(Enumerable.Range(0, 100).Select(static i => $"/t/{i}"), Small);
        await CreateAsync(["/t/large"], Large);
        await using CoordinationClient client = server.ClientOf(
            _proxy.ConnectionString + _chroot, options => (options.MaxRequestSize, options.MaxReplySize) = (maxRequestSize, maxReplySize));
        using var changes = new Recorder<TreeChange>(client.ObserveTree("/t"));
        await DisconnectAsync(changes);
        await _writer.SetAsync("/t/7", Small, cancellationToken: Cancellation);

        Assert.Equal(["Updated /t/7"], await ReconnectAsync(changes));
        Assert.Equal(0, _largeValues);
    }

    private async Task CreateAsync(IEnumerable<string> paths, byte[] data)
    {
        foreach (string[] some in paths.Chunk(500))
        {
            IZnodeTransaction transaction = _writer.BeginTransaction();
            foreach (string path in some)
                transaction.Create(path, data);
            Assert.True((await transaction.TryCommitAsync(Cancellation)).Committed);
        }
    }

    private async Task DisconnectAsync(Recorder<TreeChange> changes)
    {
        await changes.UntilAsync(static change => change.Kind == TreeChangeKind.Initialized);
        _proxy.RefusesConnections = true;
        _proxy.CutAll();
        await changes.UntilAsync(static change => change.Kind == TreeChangeKind.Suspended);
    }

    /// <summary>Lets the client reconnect, and returns the changes that the tree watch reports while it resyncs.</summary>
    private async Task<List<string>> ReconnectAsync(Recorder<TreeChange> changes)
    {
        _proxy.Filter = Count;
        _proxy.RefusesConnections = false;
        List<string> seen = [];
        while (await changes.NextAsync() is { Kind: not TreeChangeKind.Resynced } change)
            seen.Add($"{change.Kind} {change.Path}");
        return seen;
    }

    private FrameVerdict Count(ProxiedFrame frame)
    {
        if (frame.Direction == FrameDirection.ToServer)
        {
            Interlocked.Increment(ref _requests);
        }
        else
        {
            Interlocked.Add(ref _smallValues, frame.Body.Span.Count(Small));
            Interlocked.Add(ref _largeValues, frame.Body.Span.Count(Large));
        }

        return FrameVerdict.Forward;
    }
}

public sealed class EmbeddedResyncContract(EmbeddedServerFixture server) : ResyncContract(server, omitsValues: true), IClassFixture<EmbeddedServerFixture>;
