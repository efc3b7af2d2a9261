using System.Text.Json;
using System.Text.Json.Serialization;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Client.Tests;

/// <summary>The client's result types must be JSON-serializable, both by reflection and with a source-generated context.</summary>
public sealed partial class JsonSerializationTests(EmbeddedServerFixture server) : IClassFixture<EmbeddedServerFixture>
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void ZnodePath_serializes_as_a_string_in_values_and_dictionary_keys(bool generated)
    {
        JsonSerializerOptions options = OptionsFor(generated);
        Dictionary<ZnodePath, ZnodePath?> paths = new() { [ZnodePath.Root] = new ZnodePath("/a/b"), ["/c"] = default(ZnodePath?) };

        string json = JsonSerializer.Serialize(paths, options);

        Assert.Equal("""{"/":"/a/b","/c":null}""", json);
        Assert.Equal(paths, JsonSerializer.Deserialize<Dictionary<ZnodePath, ZnodePath?>>(json, options));
        foreach (string invalid in new[] { "\"a\"", "null", "7" })
            Assert.Throws<JsonException>(() => JsonSerializer.Deserialize<ZnodePath>(invalid, options));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Znodes_and_lock_queues_survive_a_round_trip(bool generated)
    {
        await using CoordinationClient client = server.Connect(chroot: $"/{Guid.NewGuid():N}");
        Znode znode = await client.CreateAsync("/a", "x"u8.ToArray(), new() { ListSiblings = true }, Cancellation);
        IDistributedLock orders = client.CreateLock("/orders");
        await using IAsyncDisposable handle = await orders.AcquireAsync(cancellationToken: Cancellation);
        LockQueue queue = await orders.InspectAsync(Cancellation);
        ZnodeAcl acl = await client.GetAclAsync("/a", Cancellation);

        Znode copy = RoundTrip(znode);

        Assert.Equal((znode.Path, "x", znode.Stat), (copy.Path, copy.ReadText(), copy.Stat));
        Assert.Equal(["a"], copy.Siblings!.Names);
        Assert.Equal(Assert.Single(queue.Contenders), RoundTrip(queue).Holder);
        Assert.Equal(acl.Entries, RoundTrip(acl).Entries);
        Assert.Equal(new Znode<int>("/a", 7, znode.Stat), RoundTrip(new Znode<int>("/a", 7, znode.Stat)));

        T RoundTrip<T>(T value) => JsonSerializer.Deserialize<T>(JsonSerializer.Serialize(value, OptionsFor(generated)), OptionsFor(generated))!;
    }

    private static JsonSerializerOptions OptionsFor(bool generated) => generated ? ResultJson.Default.Options : JsonSerializerOptions.Web;

    [JsonSerializable(typeof(Dictionary<ZnodePath, ZnodePath?>))]
    [JsonSerializable(typeof(Znode))]
    [JsonSerializable(typeof(Znode<int>))]
    [JsonSerializable(typeof(ZnodeAcl))]
    [JsonSerializable(typeof(LockQueue))]
    internal sealed partial class ResultJson : JsonSerializerContext;
}
