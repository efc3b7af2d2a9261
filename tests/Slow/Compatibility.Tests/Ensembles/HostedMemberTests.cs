using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Coordination.Compatibility.Tests.Ensembles;

/// <summary>Ensemble members that run inside applications, registered with <c>AddCoordinationServer</c>.</summary>
public sealed class HostedMemberTests(ITestOutputHelper output)
{
    [Fact]
    public async Task Members_hosted_in_applications_keep_a_reconfigured_membership_across_restarts()
    {
        await using HostedMembers members = new(servers: 3, more: 1);
        try
        {
            await Task.WhenAll(members.StartAsync(1), members.StartAsync(2), members.StartAsync(3));
            await using CoordinationClient client = new(new CoordinationOptions { ConnectionString = members.ConnectionString });
            await ReconfigurationTests.WriteAsync(client, "/with-all");
            foreach (long id in new long[] { 1, 2, 3 })
                await members.IsAsync(id, HealthStatus.Healthy);

            // The ensemble keeps working while one application is stopped.
            await members.StopAsync(1);
            await ReconfigurationTests.WriteAsync(client, "/without-1");
            await members.StartAsync(1);
            await members.IsAsync(1, HealthStatus.Healthy);

            // A fourth application replaces the third.
            await members.StartAsync(4);
            await members.IsAsync(4, HealthStatus.Healthy);
            QuorumConfiguration whole = await client.ReconfigureAsync(new Reconfiguration { Leaving = [3], Joining = [members[4]] }, Cancellation);
            Assert.Equal([1L, 2, 4], whole.Members.Select(static member => member.Id));
            await members.StopAsync(3);

            // All applications restart with their original settings, which still list the third member.
            await Task.WhenAll(members.StopAsync(1), members.StopAsync(2), members.StopAsync(4));
            await Task.WhenAll(members.StartAsync(2), members.StartAsync(4));
            await ReconfigurationTests.WriteAsync(client, "/by-2-and-4");
            Assert.Equal($"{whole}", $"{await client.GetConfigAsync(Cancellation)}");
            await members.StartAsync(1);
            await members.IsAsync(1, HealthStatus.Healthy);

            // The removed member still starts, and can be added again.
            await members.StartAsync(3);
            await members.IsAsync(3, HealthStatus.Healthy);
            whole = await client.ReconfigureAsync(new Reconfiguration { Joining = [members[3]] }, Cancellation);
            Assert.Equal([1L, 2, 3, 4], whole.Members.Select(static member => member.Id));
            foreach (string path in new[] { "/with-all", "/without-1", "/by-2-and-4" })
                Assert.NotNull(await client.TryGetAsync(path, Cancellation));
        }
        finally
        {
            output.WriteLine(members.Log.ToString());
        }
    }

    /// <summary>
    /// Simulates a migration from a <c>zoo.cfg</c> without its dynamic configuration file, so the settings list only the original members.
    /// </summary>
    [Fact]
    public async Task Restarting_with_an_outdated_member_list_loses_no_writes()
    {
        await using HostedMembers members = new(servers: 3, more: 2);
        try
        {
            long[] all = [1, 2, 3, 4, 5];
            await Task.WhenAll(members.StartAsync(1), members.StartAsync(2), members.StartAsync(3));
            await using CoordinationClient client = new(new CoordinationOptions { ConnectionString = members.ConnectionString });
            await ReconfigurationTests.WriteAsync(client, "/by-three");
            await Task.WhenAll(members.StartAsync(4), members.StartAsync(5));

            // Wait until all three members have the first write. Two were enough to commit it, and the third can take up to initLimit to
            // join.
            await Task.WhenAll(all.Select(id => members.IsAsync(id, HealthStatus.Healthy)));
            QuorumConfiguration whole = await client.ReconfigureAsync(new Reconfiguration { Joining = [members[4], members[5]] }, Cancellation);
            Assert.Equal(all, whole.Members.Select(static member => member.Id));

            // Two of the three original members miss the next write.
            await Task.WhenAll(members.StopAsync(1), members.StopAsync(2));
            await ReconfigurationTests.WriteAsync(client, "/without-1-and-2");
            await Task.WhenAll(members.StopAsync(3), members.StopAsync(4), members.StopAsync(5));
            foreach (long id in all)
                File.Delete(Path.Combine(members.DataOf(id), "ensemble.dynamic"));

            await Task.WhenAll(members.StartAsync(1), members.StartAsync(2));
            await members.StartAsync(4);
            await ReconfigurationTests.WriteAsync(client, "/by-1-2-and-4");
            Assert.NotNull(await client.TryGetAsync("/without-1-and-2", Cancellation));
            Assert.Equal($"{whole}", $"{await client.GetConfigAsync(Cancellation)}");
            await Task.WhenAll(members.StartAsync(3), members.StartAsync(5));
            await Task.WhenAll(all.Select(id => members.IsAsync(id, HealthStatus.Healthy)));
        }
        finally
        {
            output.WriteLine(members.Log.ToString());
        }
    }

    [Fact]
    public async Task A_member_is_healthy_only_while_there_is_a_leader()
    {
        await using HostedMembers members = new(servers: 3);
        try
        {
            await members.StartAsync(1);
            HealthReportEntry alone = await members.CheckAsync(1);
            Assert.Equal(HealthStatus.Unhealthy, alone.Status);
            Assert.Contains("no leader", alone.Description, StringComparison.Ordinal);

            await members.StartAsync(2);
            await members.IsAsync(1, HealthStatus.Healthy);
            await members.IsAsync(2, HealthStatus.Healthy);
            Assert.Equal(["follower", "leader"], new[] { await members.CheckAsync(1), await members.CheckAsync(2) }.Select(static entry => entry.Data["mode"]).Order());

            await members.StopAsync(2);
            await members.IsAsync(1, HealthStatus.Unhealthy);
        }
        finally
        {
            output.WriteLine(members.Log.ToString());
        }
    }

    [Theory]
    [InlineData(MemberKind.Current)]
    [InlineData(MemberKind.Apache)]
    public async Task A_member_hosted_in_an_application_can_take_over_the_data_directory_of_a_server_process(MemberKind others)
    {
        await using ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(
            new ProcessEnsembleOptions { Kinds = [others, others, MemberKind.Current] }, Cancellation);
        await using CoordinationClient client = new(new CoordinationOptions { ConnectionString = ensemble.ConnectionString });
        await ReconfigurationTests.WriteAsync(client, "/by-programs");
        MemberProcess replaced = ensemble.Members[2];
        Assert.True(await replaced.StopAsync());

        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Logging.ClearProviders();
        builder.Services.AddCoordinationServer(options =>
        {
            options.DataDirectory = replaced.DataDirectory;
            options.Port = replaced.ClientPort;
            options.TickTime = TimeSpan.FromMilliseconds(500);
            options.ExtendedTypes = true;
            foreach (string line in ensemble.Lines)
            {
                string[] parts = line.Split('=');
                options.Ensemble.Servers[parts[0][^1] - '0'] = EnsembleMemberOptions.Parse(parts[1]);
            }
        });
        using IHost host = builder.Build();
        await host.StartAsync(Cancellation);

        // With another member down, every write needs the hosted member.
        await ensemble.Members[0].KillAsync();
        await ReconfigurationTests.WriteAsync(client, "/by-both");
        await using CoordinationClient own = new(new CoordinationOptions { ConnectionString = replaced.ConnectionString });
        await own.SyncAsync(ZnodePath.Root, Cancellation);
        Assert.NotNull(await own.TryGetAsync("/by-programs", Cancellation));
        Assert.NotNull(await own.TryGetAsync("/by-both", Cancellation));
        await host.StopAsync(Cancellation);
    }
}
