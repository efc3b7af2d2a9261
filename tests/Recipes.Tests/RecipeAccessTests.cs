using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.Recipes.Tests;

public sealed class RecipeAccessTests
{
    private static readonly Acl[] Chosen = [new(Permissions.All, "ip", "127.0.0.1")];

    [Fact]
    public async Task Every_znode_of_a_recipe_has_the_ACL_configured_for_its_path_or_the_default()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using ServiceProvider services = new ServiceCollection()
            .AddCoordination(options =>
            {
                options.ConnectionString = server.ConnectionString;
                options.DefaultAccess = DefaultAccess.CreatorAndReaders;
                options.Credentials.Add(CoordinationCredential.Digest("ann", "p"));
            })
            .ConfigureAccess(static path => path.Value.StartsWith("/chosen", StringComparison.Ordinal) ? Chosen : null)
            .Services.BuildServiceProvider();
        ICoordinationClient client = services.GetRequiredService<ICoordinationClient>();

        foreach (ZnodePath root in (ZnodePath[])["/chosen", "/default"])
        {
            await using IDistributedLockHandle held = await client.CreateLock(root / "a" / "lock").AcquireAsync(Hang.Limit);
            await using IDistributedSemaphoreHandle lease = await client.CreateSemaphore(root / "b" / "leases", 2).AcquireAsync(Hang.Limit);
            await using ILeaderLatch latch = client.CreateLeaderLatch(root / "c" / "latch");
            await using LeaderTerm term = await latch.WaitForLeadershipAsync();
            await using IBarrierStay stay = await client.CreateDoubleBarrier(root / "d" / "meeting", 1).EnterAsync(Hang.Limit);
            await client.CreateQueue(root / "e" / "queue").PutAsync("x"u8.ToArray());
            await using IJobRun? run = await client.CreateJobLease(root / "f" / "job").TryBeginAsync();

            string[] expected = root == "/chosen" ? ["ip"] : ["digest", "world"];
            Assert.InRange(await CountAsync(client, root, expected), 19, int.MaxValue);
        }
    }

    /// <summary>Counts the znodes of a subtree, and asserts that each ACL has exactly the given schemes.</summary>
    private static async Task<int> CountAsync(ICoordinationClient client, ZnodePath path, string[] schemes)
    {
        ZnodeAcl found = await client.GetAclAsync(path);
        Assert.Equal($"{path} {string.Join(' ', schemes)}", $"{path} {string.Join(' ', found.Entries.Select(static one => one.Scheme).Order(StringComparer.Ordinal))}");
        int count = 1;
        foreach (string name in await RecipeFixture.ChildrenAsync(client, path.Value))
            count += await CountAsync(client, path / name, schemes);
        return count;
    }
}
