using System.Text;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Primitives;

namespace Coordination.Recipes.Tests;

/// <summary>A reload reads only what changed, and still publishes only states that existed on the server.</summary>
public sealed class IncrementalReloadTests : ConfigurationFixture
{
    [Fact]
    public async Task Reloading_after_one_key_changed_reads_only_that_znode()
    {
        await WriteAsync("/config", "");
        await Task.WhenAll(Enumerable.Range(0, 300).Select(i => WriteAsync($"/config/k{i}", "0")));
        ZnodePath[] roots = ["/config"];
        using IncrementalSubtreeReader reader = new(Writer, roots, (await ZnodeChangeTracker.TryStartAsync(Writer, roots, static () => { }))!);
        Assert.Equal(301, (await reader.TryReadAsync(everything: false, CancellationToken.None))!.Znodes.Count);

        await WriteAsync("/config/k7", "1");
        SubtreeChanges? changes = await reader.TryReadAsync(everything: false, CancellationToken.None);

        Assert.Equal(("/config/k7", false), (Assert.Single(changes!.Znodes).Key.Value, changes.IsComplete));
    }

    [Fact]
    public async Task Tracking_an_unreadable_root_fails_instead_of_staying_silent()
    {
        await WriteAsync("/config", "");
        await Writer.SetAclAsync("/config", [new Acl(Permissions.Write, "world", "anyone")]);
        await Assert.ThrowsAsync<AccessDeniedException>(() => Writer.TryTrackChangesAsync(["/config"], static () => { }).AsTask());
    }

    [Fact]
    public async Task TakeChanges_returns_null_after_a_disconnect_because_changes_may_have_been_missed()
    {
        await using var link = Server.OpenLink();
        await using var client = FrozenTime.CreateClient($"{link.ConnectionString}/config");
        using ZnodeChangeTracker tracker = (await ZnodeChangeTracker.TryStartAsync(client, ["/a"], static () => { }))!;
        await WriteAsync("/config/a/b", "1");
        await WriteAsync("/config/other", "1");
        await client.ExistsAsync("/");
        Assert.Equal(["/a", "/a/b"], tracker.TakeChanges()!.Order().Select(static path => path.Value));

        await link.CutAsync();
        await client.ExistsAsync("/");

        Assert.Null(tracker.TakeChanges());
    }

    [Fact]
    public async Task Changes_made_during_an_outage_are_loaded()
    {
        await WriteAsync("/config/a", "1");
        await WriteAsync("/config/b", "1");
        await using var link = Server.OpenLink();
        IConfigurationRoot root = await BuildAsync(source => source.ConnectionString = link.ConnectionString);

        await link.RefuseAsync();
        await Writer.BeginTransaction().Delete("/config/a").Set("/config/b", "2"u8.ToArray()).TryCommitAsync();
        link.Restore();

        await UntilAsync(() => Dump(root) is ["b=2"], "the changes are loaded");
        await WriteAsync("/config/b", "3");
        await UntilAsync(() => root["b"] == "3", "the source watches again");
    }

    [Fact]
    public async Task A_reconnect_reads_only_the_changed_keys_and_an_explicit_reload_reads_all()
    {
        await WriteAsync("/config/section", "");
        await Task.WhenAll(Enumerable.Range(0, 300).Select(i => WriteAsync($"/config/section/k{i}", "unchanged")));
        await using var proxy = FaultProxy.Start(Server.ConnectionString);
        IConfigurationRoot root = await BuildAsync(source => source.ConnectionString = proxy.ConnectionString);
        (int requests, int values) = (0, 0);
        proxy.Filter = frame =>
        {
            Interlocked.Add(ref requests, frame.Direction == FrameDirection.ToServer ? 1 : 0);
            Interlocked.Add(ref values, frame.Body.Span.Count("unchanged"u8));
            return FrameVerdict.Forward;
        };

        for (int round = 0; round < 2; round++)
        {
            proxy.RefusesConnections = true;
            proxy.CutAll();
            await UntilAsync(() => proxy.OpenConnections == 0, "the connection is closed");
            await Writer.BeginTransaction().Delete($"/config/section/k{round}").Create($"/config/section/k9/n{round}", "new"u8.ToArray()).TryCommitAsync();
            proxy.RefusesConnections = false;
            await UntilAsync(() => root[$"section:k9:n{round}"] == "new", "the changes are loaded");
        }

        Assert.Equal((null, null, "unchanged"), (root["section:k0"], root["section:k1"], root["section:k2"]));
        Assert.InRange(requests, 1, 99);
        Assert.Equal(0, values);
        await Task.Run(root.Reload);
        Assert.Equal(298, values);
    }

    [Fact]
    public async Task Reloads_never_expose_a_partial_transaction_while_another_key_changes_constantly()
    {
        const int Rounds = 100;
        await WriteAsync("/config/busy", "0");
        await Task.WhenAll(Enumerable.Range(0, 10).Select(i => WriteAsync($"/config/k{i}", "0")));
        using var stop = new CancellationTokenSource();
        Task busy = KeepWritingAsync(stop.Token);
        IConfigurationRoot root = await BuildAsync();
        List<int> sums = [];
        using IDisposable listener = ChangeToken.OnChange(root.GetReloadToken, () =>
        {
            lock (sums)
                sums.Add(root.GetChildren().Where(static key => key.Key != "busy").Sum(static key => key.Get<int>()));
        });

        // Each transaction keeps the sum of all values at zero and creates or deletes a znode, so a partial one is detectable.
        var random = new Random(1);
        int[] values = new int[10];
        for (int round = 0; round < Rounds; round++)
        {
            int from = random.Next(10);
            int to = (from + random.Next(1, 10)) % 10;
            bool creates = round % 2 == 0;
            IZnodeTransaction transaction = Writer.BeginTransaction()
                .Set($"/config/k{from}", Bytes(values[from] -= creates ? 2 : 0))
                .Set($"/config/k{to}", Bytes(++values[to]));
            await (creates ? transaction.Create($"/config/n{round}", Bytes(1)) : transaction.Delete($"/config/n{round - 1}")).TryCommitAsync();
        }

        await WriteAsync("/config/end", "0");
        await UntilAsync(() => root["end"] == "0", "the last write is loaded while the key is still busy");
        await stop.CancelAsync();
        await busy;
        root.Reload();
        lock (sums)
            Assert.Equal([0], sums.Distinct());
    }

    [Fact]
    public async Task Repeated_changes_to_the_same_znode_do_not_extend_the_reload_delay()
    {
        await WriteAsync("/config/busy", "0");
        ZnodePath[] roots = ["/config"];
        using IncrementalSubtreeReader reader = new(Writer, roots, (await ZnodeChangeTracker.TryStartAsync(Writer, roots, static () => { }))!);
        List<bool> extends = [];

        foreach (string key in (string[])["busy", "busy", "other", "busy"])
        {
            await WriteAsync($"/config/{key}", "1");
            extends.Add(reader.CollectChanges());
        }

        Assert.Equal([true, false, true, false], extends);
    }

    [Fact]
    public void Incrementally_updated_keys_match_a_full_rebuild()
    {
        string[] paths = ["/c/a", "/c/A", "/c/a/b", "/c/a/b/c", "/c/a:b", "/c/a/d", "/c/e"];
        var random = new Random(2);
        Dictionary<ZnodePath, Znode?> tree = new() { ["/c"] = new("/c", default, default) };
        ConfigurationKeys updated = new(["/c"], ConfigurationLayout.KeyPerZnode, static _ => { });
        updated.Apply(new(tree, IsComplete: true));
        for (int step = 0; step < 500; step++)
        {
            Dictionary<ZnodePath, Znode?> changes = [];
            foreach (ZnodePath path in random.GetItems(paths, 3).Select(static path => (ZnodePath)path))
            {
                if (random.Next(2) == 0 && tree.ContainsKey(path.Parent))
                    tree[path] = changes[path] = new(path, random.Next(2) == 0 ? default : Bytes(step), default);
                else if (!tree.Keys.Any(other => other.Parent == path) && tree.Remove(path))
                    changes[path] = null;
            }

            updated.Apply(new(changes, IsComplete: false));
            ConfigurationKeys fresh = new(["/c"], ConfigurationLayout.KeyPerZnode, static _ => { });
            fresh.Apply(new(tree, IsComplete: true));

            using var actual = new ConfigurationRoot([new SnapshotProvider { Values = updated.Values }]);
            IConfiguration expected = new ConfigurationBuilder().AddInMemoryCollection(fresh.Values.Keys).Build();
            Assert.Equal(DumpIgnoringKeyCase(expected), DumpIgnoringKeyCase(actual));
        }
    }

    private static byte[] Bytes(int value) => Encoding.UTF8.GetBytes(FormattableString.Invariant($"{value}"));

    private async Task KeepWritingAsync(CancellationToken stop)
    {
        for (int i = 1; !stop.IsCancellationRequested; i++)
            await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => Writer.SetAsync("/config/busy", Bytes(i), cancellationToken: default).AsTask()));
    }
}
