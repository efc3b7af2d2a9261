using System.Reactive.Linq;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.ReleaseData;

/// <summary>The znodes in the release fixtures. The tests read the data of every release, so only add to this content.</summary>
internal static class Content
{
    /// <summary>Creates every kind of znode with every kind of write.</summary>
    public static async Task WriteZnodesAsync(ICoordinationClient client, ZnodePath root)
    {
        await client.CreateAsync(root);
        await client.CreateAsync(root / "binary", new byte[] { 0, 1, 0x7f, 0x80, 0xff });
        await client.CreateAsync(root / "größe-名", Bytes("first"));
        await client.SetAsync(root / "größe-名", Bytes("second"));
        await client.CreateAsync(root / "deleted");
        await client.DeleteAsync(root / "deleted");

        Acl owner = new(Permissions.All, "digest", DigestIdentity.Create("ann", "fixture"));
        await client.CreateAsync(root / "private", Bytes("ann only"), new() { Acl = [owner] });
        await client.CreateAsync(root / "shared");
        Acl network = new(Permissions.Read | Permissions.Write, "ip", "192.0.2.0/24");
        await client.SetAclAsync(root / "shared", [owner, network, .. Acl.ReadOnly]);

        await client.CreateAsync(root / "ephemeral", Bytes("live"), new() { Kind = CreateKind.Ephemeral });
        await client.CreateAsync(root / "sequence");
        await client.CreateAsync(root / "sequence" / "item-", default, new() { Kind = CreateKind.PersistentSequential });
        await client.CreateAsync(root / "sequence" / "item-", default, new() { Kind = CreateKind.EphemeralSequential });
        await client.CreateAsync(root / "container", default, new() { Kind = CreateKind.Container });
        await client.CreateAsync(root / "container" / "child");
        await client.CreateAsync(root / "long-ttl", default, new() { TimeToLive = TimeSpan.FromDays(34 * 365) });
        await client.CreateAsync(root / "short-ttl", default, new() { TimeToLive = TimeSpan.FromSeconds(1) });

        await client.BeginTransaction().Check(root, 0).Create(root / "multi").Set(root / "multi", Bytes("committed"))
            .Create(root / "temporary").Delete(root / "temporary").CommitAsync();
        try
        {
            await client.BeginTransaction().Create(root / "rolled-back").Check(root, 99).CommitAsync();
        }
        catch (VersionMismatchException)
        {
            // The log must contain a failed transaction.
        }

        ZnodePath quota = $"/zookeeper/quota{root}/limited";
        await client.CreateAsync(root / "limited");
        await client.CreateAsync(quota / "zookeeper_limits", Bytes("count=-1,bytes=-1=;countHardLimit=2"), new() { CreateParents = true });
        await client.CreateAsync(quota / "zookeeper_stats", Bytes("count=0,bytes=0"));
        await client.CreateAsync(root / "limited" / "only");
    }

    /// <summary>Writes the znodes of the recipes. The handles are not released, so that their ephemeral znodes are stored.</summary>
    public static async Task WriteRecipesAsync(ICoordinationClient client)
    {
        await client.CreateCounter("/values/counter").AddAsync(5_000_000_000);
        await client.CreateCounter("/values/counter32", CounterLayout.Int32).AddAsync(-7);
        await client.CreateSharedCount("/values/count").SetAsync(42);
        await client.CreateSharedText("/values/text").SetAsync("grüße");
        await client.CreateSharedValue("/values/json", (JsonTypeInfo<int[]>)JsonSerializerOptions.Default.GetTypeInfo(typeof(int[])), [])
            .SetAsync([1, 2, 3]);

        DateTimeOffset due = new(2020, 1, 1, 0, 0, 0, TimeSpan.Zero);
        foreach (QueueKind kind in Enum.GetValues<QueueKind>())
        {
            IDistributedQueue queue = client.CreateQueue($"/queues/{kind}", new() { Kind = kind });
            (string Text, QueuePlace Place)[] items = kind switch
            {
                QueueKind.Priority => [("second", new(Priority: 5)), ("first", new(Priority: -5))],
                QueueKind.Delay => [("second", new(DueAt: due.AddDays(1))), ("first", new(DueAt: due))],
                QueueKind.Identified => [("first", new(Id: "b")), ("second", new(Id: "a"))],
                _ => [("first", default), ("second", default)],
            };
            foreach ((string text, QueuePlace place) in items)
                await queue.PutAsync(Bytes(text), place);
        }

        await client.CreateLock("/locks/orders", new() { Identity = "worker-1" }).AcquireAsync();
        await client.CreateSemaphore("/locks/printers", 1, new() { Identity = "worker-1" }).AcquireAsync();
        await client.CreateLeaderLatch("/leaders/orders", new LeaderLatchOptions { ParticipantId = "worker-1" }).WaitForLeadershipAsync();
        await client.CreateGroup("/groups/workers").Join("worker-1", Bytes("zone-a")).WaitUntilPresentAsync();
        await client.CreateBarrier("/barriers/start").CloseAsync();
        await using (IJobRun run = (await client.CreateJobLease("/jobs/report", new() { Identity = "worker-1" }).TryBeginAsync())!)
            await run.CompleteAsync();

        IServiceRegistration registration = client.RegisterService(new()
        {
            Name = "orders",
            Id = "orders-1",
            Address = "192.0.2.1",
            Port = 8080,
            SslPort = 8443,
            RegisteredAt = due,
            Payload = ServicePayload.FromText("blue"),
            UriSpec = UriSpec.Parse("{scheme}://{address}:{port}/v1"),
        });
        await registration.Status.FirstAsync(static status => status.State == RegistrationState.Registered);

        await client.CreateAsync("/config/Shop/Vat", Bytes("19"), new() { CreateParents = true });
        await client.CreateAsync("/config/Shop/Greeting", Bytes("Grüße, \"friend\"\n<3"));
        await client.CreateAsync("/config/Shop/Empty");
    }

    /// <summary>Removes two protected keys. One ACL is kept beside its root, and the other inside, because that root is the chroot.</summary>
    public static async Task WriteKeptAclsAsync(ICoordinationClient client, string connectionString)
    {
        CreateOptions secret = new() { Acl = [new(Permissions.All, "ip", "127.0.0.1")] };
        foreach (ZnodePath root in (ZnodePath[])["/vault", "/billing"])
        {
            await client.CreateAsync(root);
            await client.CreateAsync(root / "Password", Bytes("first"), secret);
        }

        await using CoordinationClient billing = CoordinationClient.Create($"{connectionString}/billing");
        await new ConfigurationWriter(client, "/vault").RemoveAsync("Password");
        await new ConfigurationWriter(billing, "/").RemoveAsync("Password");
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);
}
