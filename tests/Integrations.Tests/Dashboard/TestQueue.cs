using System.Globalization;
using System.Text;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Dashboard.Tests;

/// <summary>Writes a queue's znodes as producers and consumers do, so that a test controls each item's state.</summary>
internal sealed class TestQueue(ICoordinationClient client, string path = "/queues/mails")
{
    public const string ThreeFailures = """{"failures":3,"exception":"System.IO.IOException"}""";

    public static byte[] Envelope(params string[] elements) =>
        [0, 1, 0, 1, .. elements.Select(Encoding.UTF8.GetBytes).SelectMany(static bytes => (byte[])[1, 0, 0, 0, checked((byte)bytes.Length), .. bytes]), 2];

    public async Task<Znode> PutAsync(string text = "mail", string prefix = "queue-")
    {
        if (await client.ExistsAsync(path) is null)
            await CreateAsync(path, "producer/1", CreateKind.Persistent);
        byte[] data = prefix == "qn-" ? Encoding.UTF8.GetBytes(text) : Envelope(text);
        return await client.CreateAsync($"{path}/{prefix}", data, new() { Kind = CreateKind.PersistentSequential });
    }

    /// <summary>Adds items in one transaction. With <paramref name="record"/>, each has that attempt record.</summary>
    public async Task FillAsync(int count, string? record = null)
    {
        await CreateAsync(path, "producer/1", CreateKind.Persistent);
        await CreateAsync($"{path}-attempts", "", CreateKind.Persistent);
        IZnodeTransaction all = client.BeginTransaction();
        foreach (string name in Enumerable.Range(0, count).Select(static i => string.Create(CultureInfo.InvariantCulture, $"queue-{i:D10}")))
        {
            all.Create($"{path}/{name}", Envelope("mail"));
            if (record is not null)
                all.Create($"{path}-attempts/of-{name}", Encoding.UTF8.GetBytes(record));
        }

        Assert.True((await all.TryCommitAsync()).Committed);
    }

    public Task<Znode> RecordAsync(Znode item, string json = ThreeFailures) => CreateAsync(RecordOf(item), json, CreateKind.Persistent);

    public string RecordOf(Znode item) => $"{path}-attempts/of-{item.Path.Name}";

    public Task<Znode> LockAsync(Znode item, string consumer = "web-1/412", string? locks = null) =>
        CreateAsync($"{locks ?? path + "-locks"}/{item.Path.Name}", $"{consumer} {Guid.NewGuid()}", CreateKind.Ephemeral);

    private async Task<Znode> CreateAsync(ZnodePath znode, string text, CreateKind kind) =>
        await client.CreateAsync(znode, Encoding.UTF8.GetBytes(text), new() { Kind = kind, CreateParents = true, PersistentParents = true });
}
