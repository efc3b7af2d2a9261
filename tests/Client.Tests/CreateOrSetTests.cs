using System.Text.Json.Serialization;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Client.Tests;

public sealed partial class CreateOrSetTests(EmbeddedServerFixture server) : IClassFixture<EmbeddedServerFixture>
{
    private readonly ZnodePath _root = $"/{Guid.NewGuid():N}";

    [Fact]
    public async Task CreateOrSet_creates_a_text_znode_with_its_parents_and_later_overwrites_it()
    {
        await using CoordinationClient client = server.Connect();

        ZnodeStat created = await client.CreateOrSetAsync(_root / "a/b", "blue", Cancellation);
        ZnodeStat replaced = await client.CreateOrSetAsync(_root / "a/b", "grün", Cancellation);

        Znode? read = await client.TryGetAsync(_root / "a/b", Cancellation);
        Assert.Equal((0, 1), (created.Version, replaced.Version));
        Assert.Equal("grün"u8.ToArray(), read!.Data.ToArray());
        Assert.Equal("grün", read.ReadText());
    }

    [Fact]
    public async Task CreateOrSet_creates_a_JSON_znode_and_later_overwrites_it()
    {
        await using CoordinationClient client = server.Connect();

        await client.CreateOrSetAsync(_root / "tea", new Tariff(250), TariffJson.Default.Tariff, Cancellation);
        await client.CreateOrSetAsync(_root / "tea", new Tariff(300), TariffJson.Default.Tariff, Cancellation);

        Assert.Equal(new Tariff(300), (await client.TryGetAsync(_root / "tea", TariffJson.Default.Tariff, Cancellation))!.Value);
    }

    [Fact]
    public async Task Concurrent_writers_of_a_new_znode_all_succeed()
    {
        await using CoordinationClient client = server.Connect();

        ZnodeStat[] writes = await Task.WhenAll(
            Enumerable.Range(0, 8).Select(_ => client.CreateOrSetAsync(_root / "a/b", "x", Cancellation).AsTask()));

        Assert.Equal(Enumerable.Range(0, 8), writes.Select(static stat => stat.Version).Order());
    }

    [Fact]
    public async Task Parents_are_created_for_a_value_near_the_request_size_limit()
    {
        await using CoordinationClient client = TestClient.Create(server.ConnectionString, static options => options.MaxRequestSize = 1024);

        await client.CreateOrSetAsync(_root / "a/b", new byte[900], Cancellation);

        Assert.Equal(900, (await client.ExistsAsync(_root / "a/b", Cancellation))?.DataLength);
    }

    [Fact]
    public void Reading_decompresses_data_and_skips_a_byte_order_mark()
    {
        var znode = new Znode("/a", ZnodeData.Gzip("\uFEFF{\"Cents\":7}"u8.ToArray()), default);

        Assert.Equal("{\"Cents\":7}", znode.ReadText());
        Assert.Equal(new Tariff(7), znode.Read(TariffJson.Default.Tariff));
    }

    [Fact]
    public async Task Empty_persistent_parents_are_kept_but_empty_container_parents_are_deleted()
    {
        var clock = new ObservedTimeProvider();
        await using EmbeddedServer reaping = await EmbeddedServer.StartAsync(
            new() { TimeProvider = clock, Configure = static options => options.ContainerCheckInterval = TimeSpan.FromMilliseconds(20) }, Cancellation);
        await using CoordinationClient client = TestClient.Create(reaping.ConnectionString);
        await client.CreateOrSetAsync("/value/a/b", "x", Cancellation);
        await client.CreateAsync("/plain/a/b", default, new() { PersistentParents = true }, Cancellation);
        Znode guarded = await client.CreateAsync(
            "/protected/a/b", default, new() { PersistentParents = true, SurviveLostReply = true }, Cancellation);
        await client.CreateAsync("/container/a/b", default, new() { Kind = CreateKind.Ephemeral, CreateParents = true }, Cancellation);

        foreach (ZnodePath leaf in new ZnodePath[] { "/value/a/b", "/plain/a/b", guarded.Path, "/container/a/b" })
            await client.DeleteAsync(leaf, cancellationToken: Cancellation);
        await clock.AdvanceUntilAsync(client.WaitUntilDeletedAsync("/container", Cancellation).AsTask(), TimeSpan.FromMilliseconds(20));

        Assert.All(await client.GetManyAsync(["/value/a", "/plain/a", "/protected/a"], Cancellation), Assert.NotNull);
    }

    [Fact]
    public async Task A_transaction_rejects_the_PersistentParents_option()
    {
        await using CoordinationClient client = server.Connect();

        Assert.Throws<ArgumentException>(() => client.BeginTransaction().Create(_root, default, new() { PersistentParents = true }));
    }

    internal sealed record Tariff(int Cents);

    [JsonSerializable(typeof(Tariff))]
    internal sealed partial class TariffJson : JsonSerializerContext;
}
