using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>
/// A Coordination server rejects a create instead of reusing a sequence number. The lock reports that generic error as
/// <c>SequenceExhaustedException</c>.
/// </summary>
public sealed class SequenceEndTests
{
    [Fact]
    public async Task An_exhausted_sequence_counter_fails_acquisition_until_the_path_is_deleted()
    {
        const string Path = "/locks/old";
        await using CountedServer server = await CountedServer.StartAsync();
        await using CoordinationClient client = CoordinationClient.Create(server.ConnectionString);
        await client.CreateAsync(Path, default, new() { CreateParents = true });
        await server.SetNextNumberAsync(Path, int.MaxValue - 1);

        await using (await client.CreateLock(Path).AcquireAsync())
        {
            SequenceExhaustedException exhausted = await Assert.ThrowsAsync<SequenceExhaustedException>(
                async () => await client.CreateLock(Path).TryAcquireAsync());
            Assert.Equal((ZnodePath)Path, exhausted.Path);
        }

        await client.DeleteAsync(Path);
        await using IDistributedLockHandle? reacquired = await client.CreateLock(Path).TryAcquireAsync();
        Assert.NotNull(reacquired);
    }
}
