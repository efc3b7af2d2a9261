using System.Buffers.Binary;
using Coordination.Cli.Applications;
using Coordination.Cli.Ensembles;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Inspection;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Znodes;

/// <summary>A proxy withholds its replies until it has counted a whole batch of ACL reads, so a command that reads one at a time stalls.</summary>
public sealed class AclBatchTests
{
    private static readonly ZnodePath[] Items = [.. Enumerable.Range(0, 20).Select(static i => new ZnodePath($"/orders/item{i}"))];

    [Fact]
    public async Task An_import_reads_the_ACLs_of_its_values_and_their_parents_in_one_round_trip()
    {
        await using TestTool tool = await TestTool.StartAsync(new() { Configure = static options => options.Security.InheritAcls = true });
        foreach (ZnodePath item in Items)
            await tool.Client.CreateAsync(item / "value", new byte[] { 1 }, new() { CreateParents = true }, Cancellation);
        await tool.SucceedAsync("acl", "set", "/orders", "ip:127.0.0.1:cdrwa", "--yes");
        await tool.SucceedAsync("export", "/orders", "-o", "a.json");
        foreach (ZnodePath item in Items)
            await tool.Client.SetAsync(item / "value", new byte[] { 2 }, cancellationToken: Cancellation);
        await using var proxy = FaultProxy.Start(tool.Server.ConnectionString);

        // The proxy cannot forward the four-letter commands that ask whether ACLs are inherited, so the import needs a confirmation.
        await ExpectBatchAsync(
            proxy, 2 * Items.Length, () => tool.SucceedAsync("import", "a.json", "--overwrite", "--yes", "--server", proxy.ConnectionString));
    }

    [Fact]
    public async Task Doctor_reads_the_ACLs_of_all_roots_and_of_all_quotas_in_one_round_trip_each()
    {
        await using TestTool tool = await TestTool.StartAsync();
        await using var proxy = FaultProxy.Start(tool.Server.ConnectionString);
        await using CoordinationClient client = new(new() { ConnectionString = proxy.ConnectionString });
        ApplicationSurvey registry = new([.. Items.Select(static item => new RegisteredApplication(item.Name, item, [], []))], []);
        List<StoredQuota> quotas = [.. Items.Select(static item => new StoredQuota(item, default, 0, null))];
        ProtectionChecks checks = new(client, new() { Servers = [] }, registry);

        await ExpectBatchAsync(proxy, Items.Length, () => checks.RootsAsync(Cancellation));
        await ExpectBatchAsync(proxy, 3 * Items.Length, () => checks.QuotasAsync(quotas, Cancellation));
    }

    private static async Task ExpectBatchAsync(FaultProxy proxy, int expected, Func<Task> run)
    {
        int reads = 0;
        proxy.Filter = frame =>
        {
            if (!ReadsAclOfItem(frame))
                return FrameVerdict.Forward;

            if (Interlocked.Increment(ref reads) < expected)
                proxy.BlackHole(FrameDirection.ToClient);
            else
                proxy.Heal();
            return FrameVerdict.Forward;
        };

        await run().WaitAsync(Hang.Limit, Cancellation);

        Assert.Equal(expected, reads);
    }

    private static bool ReadsAclOfItem(ProxiedFrame frame) => frame.Direction == FrameDirection.ToServer
        && frame.Body.Span.IndexOf("/item"u8) >= 0
        && BinaryPrimitives.ReadInt32BigEndian(frame.Body.Span[sizeof(int)..]) == (int)OpCode.GetAcl;
}
