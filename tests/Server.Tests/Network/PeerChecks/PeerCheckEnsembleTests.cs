using System.Net;
using Coordination.Protocol;
using Coordination.Server.Admin;
using Coordination.Server.Tests.Network.Security;
using Coordination.Testing;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Tests.Network.PeerChecks;

public sealed class PeerCheckEnsembleTests
{
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public async Task Healthy_members_verify_each_other_without_a_warning(bool tls, bool sasl)
    {
        using TestAuthority authority = new();
        await using CheckedEnsemble ensemble = new() { Configure = (_, options) => Secure(options, tls ? authority : null, sasl ? "canary" : null) };
        await ensemble.StartAsync(1, 2, 3);

        await ensemble.WaitUntilVerifiedAsync();

        Assert.DoesNotContain(ensemble.Log, static record => record is { Level: >= LogLevel.Warning, Id.Id: 702 or 703 or 707 or >= 860 });
        Assert.Contains("zk_2_peer_check_verified\t1\n", await ensemble.AskAsync(1, "mntr"), StringComparison.Ordinal);
        Assert.Contains($"id\t1\nown_address\t{ensemble.Address(1)}\n", await ensemble.AskAsync(1, "diag"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Killed_member_fails_until_it_returns()
    {
        await using CheckedEnsemble ensemble = new();
        await ensemble.StartAsync(3, 2, 1);
        await ensemble.WaitUntilVerifiedAsync();

        await ensemble.Hosts[1].KillAsync();

        await ensemble.WaitAsync(2, $"peer.1\tfailed\tConnections to its election port fail at 127.0.0.1:{ensemble.ElectionPort(1)}");
        ServerStatus status = await ensemble.Hosts[2].Status.GetAsync();
        Assert.Contains("peer_check_failed{key=\"1\"} 1\n", PrometheusEndpoint.Format(status.Metrics), StringComparison.Ordinal);
        await ensemble.StartAsync(1);
        Assert.DoesNotContain("duplicate_id", await ensemble.WaitAsync(2, "peer.1\tverified"), StringComparison.Ordinal);
        Assert.Contains(ensemble.Log, static record => record.Id.Id == 901);
    }

    [Theory]
    [InlineData("election", "password", "rejected this member's SASL user or password")]
    [InlineData("quorum", "password", "rejected this member's SASL user or password")]
    [InlineData("election", "authority", "is not trusted")]
    [InlineData("quorum", "authority", "is not trusted")]
    [InlineData("election", "id", "Server 2 answers on its election port")]
    [InlineData("quorum", "id", "Server 2 answers on its quorum port")]
    public async Task Fault_that_affects_only_new_connections_is_found(string port, string fault, string cause)
    {
        using TestAuthority authority = new(), foreign = new("CN=Other Root");
        await using CheckedEnsemble ensemble = new(), changed = new();
        int PortOf(CheckedEnsemble members, int id) => port == "quorum" ? members.QuorumPort(id) : members.ElectionPort(id);
        int target = PortOf(ensemble, 1);
        await using FaultProxy proxy = FaultProxy.Start(
            token => FaultProxy.ConnectAsync(new IPEndPoint(IPAddress.Loopback, Volatile.Read(ref target)), token), static () => LinkProxy.Forward());
        ensemble.Configure = (id, options) =>
        {
            Secure(options, fault == "authority" ? authority : null, "canary");
            string ports = port == "quorum" ? $"{proxy.Port}:{ensemble.ElectionPort(1)}" : $"{ensemble.QuorumPort(1)}:{proxy.Port}";
            if (id == 3)
                options.Ensemble.Servers[1] = EnsembleMemberOptions.Parse($"127.0.0.1:{ports}");

            // Server 1 cannot ask server 3 to connect back, because a late request would replace the established election connection.
            if (id == 1)
                options.Ensemble.Servers[3] = EnsembleMemberOptions.Parse($"127.0.0.1:{ensemble.QuorumPort(3)}:{changed.ElectionPort(3)}");
        };
        changed.Configure = (_, options) => Secure(options, fault == "authority" ? foreign : null, fault == "password" ? "other" : "canary");
        await changed.StartAsync(2);
        await ensemble.StartAsync(1, 3);
        await ensemble.WaitForServiceAsync(1);
        await ensemble.WaitForServiceAsync(3);
        await ensemble.WaitAsync(3, "peer.1\tverified", advances: false);

        Volatile.Write(ref target, PortOf(changed, 2));

        string diag = await ensemble.WaitAsync(3, "peer.1\tfailed");
        Assert.True(diag.Contains(cause, StringComparison.Ordinal), $"{diag}\n{ensemble}");
        Assert.Contains($"{port} port at {proxy.ConnectionString}", diag, StringComparison.Ordinal);
        Assert.DoesNotContain("not_ready", diag, StringComparison.Ordinal);
        Volatile.Write(ref target, PortOf(ensemble, 1));
        await ensemble.WaitAsync(3, "peer.1\tverified");
    }

    [Fact]
    public async Task Differing_settings_are_reported_without_the_secret_until_they_agree()
    {
        using TempDirectory secrets = new();
        await using CheckedEnsemble ensemble = new() { Configure = Configure };
        await ensemble.StartAsync(3, 2, 1);
        await ensemble.WaitUntilVerifiedAsync();

        string diag = await ensemble.AskAsync(2, "diag");
        Assert.Contains("differs.1.coordination.ensembleSecretFile\tServers 2 and 1 have different session secrets", diag, StringComparison.Ordinal);
        Assert.Contains("is 768 MiB on server 2 and 192 MiB on server 1", diag, StringComparison.Ordinal);
        Assert.Contains("jute.maxbuffer is 8192 on server 2 and 4096 on server 1", diag, StringComparison.Ordinal);
        Assert.DoesNotContain("differs.3", diag, StringComparison.Ordinal);
        Assert.Contains("zk_1_peer_settings_differing\t3\n", await ensemble.AskAsync(2, "mntr"), StringComparison.Ordinal);
        Assert.DoesNotContain(File.ReadAllText(secrets.Combine("odd"))[..16], $"{diag}{ensemble}", StringComparison.OrdinalIgnoreCase);

        await ensemble.Hosts[1].KillAsync();
        await ensemble.WaitAsync(2, "peer.1\tfailed");
        ensemble.Configure = (_, options) => Configure(2, options);
        await ensemble.StartAsync(1);
        Assert.DoesNotContain("differs.", await ensemble.WaitAsync(2, "peer.1\tverified"), StringComparison.Ordinal);

        void Configure(int id, CoordinationServerOptions options)
        {
            options.Security.EnsembleSecretFile = secrets.Combine(id == 1 ? "odd" : "common");
            options.Security.CreateEnsembleSecret = true;
            options.MemoryLimit = (id switch { 1 => 192, 2 => 768, _ => 760 }) << 20;
            options.MaxRequestSize = id == 1 ? 4096 : 8192;
        }
    }

    [Fact]
    public async Task Voters_that_joined_separately_verify_each_other_and_a_removed_voter_is_forgotten()
    {
        await using CheckedEnsemble ensemble = new();
        ensemble.Configure = static (id, options) =>
        {
            (options.ReconfigEnabled, options.Security.SkipAccessLists, options.Ensemble.StandaloneEnabled) = (true, true, false);
            foreach (int other in Enumerable.Range(2, 2).Where(other => other != id))
                options.Ensemble.Servers.Remove(other);
        };
        for (int id = 1; id <= 3; id++)
        {
            await ensemble.StartAsync(id);
            await ensemble.WaitForServiceAsync(id);
        }

        using RawClient client = await RawClient.ConnectAsync(ensemble.Hosts[1].Endpoint, 60_000);
        string Line(int id) => $"server.{id}={ensemble.Address(id)};{ensemble.Hosts[id].Endpoint}";
        ReconfigRequest join = new($"{Line(2)},{Line(3)}", null, null, -1);
        Assert.Equal(ErrorCode.Ok, (await client.CallAsync(OpCode.Reconfig, join)).Header.Error);
        await ensemble.WaitUntilVerifiedAsync();

        Assert.Equal(ErrorCode.Ok, (await client.CallAsync(OpCode.Reconfig, new ReconfigRequest(null, "3", null, -1))).Header.Error);
        await Eventually.HoldsAsync(
            async () => !(await ensemble.AskAsync(1, "diag")).Contains("peer.3", StringComparison.Ordinal), ensemble.ToString);
    }

    [Fact]
    public async Task Observer_verifies_a_voter_that_it_has_never_asked_for_the_leader()
    {
        await using CheckedEnsemble ensemble = new();
        ensemble.Configure = (id, options) =>
        {
            (options.ReconfigEnabled, options.Security.SkipAccessLists, options.Ensemble.StandaloneEnabled) = (true, true, false);
            options.Ensemble.Servers[2] = EnsembleMemberOptions.Parse($"{ensemble.Address(2)}:observer");
            if (id != 3)
                options.Ensemble.Servers.Remove(3);
        };
        for (int id = 1; id <= 3; id++)
        {
            await ensemble.StartAsync(id);
            await ensemble.WaitForServiceAsync(id);
        }

        using RawClient client = await RawClient.ConnectAsync(ensemble.Hosts[1].Endpoint, 60_000);
        ReconfigRequest join = new($"server.3={ensemble.Address(3)};{ensemble.Hosts[3].Endpoint}", null, null, -1);
        Assert.Equal(ErrorCode.Ok, (await client.CallAsync(OpCode.Reconfig, join)).Header.Error);

        await ensemble.WaitAsync(2, "peer.3\tverified", advances: false);
    }

    [Fact]
    public async Task Two_servers_with_one_id_are_reported()
    {
        await using CheckedEnsemble ensemble = new();
        ensemble.Configure = (id, options) =>
        {
            if (id != 3)
                return;
            options.Ensemble.MyId = 2;
            (options.Ensemble.Servers[2], options.Ensemble.Servers[3]) = (options.Ensemble.Servers[3], options.Ensemble.Servers[2]);
        };

        await ensemble.StartAsync(1, 2, 3);

        await ensemble.WaitAsync(2, "duplicate_id.2\t");
        await ensemble.WaitAsync(1, "duplicate_id.2\tTwo running servers");
        Assert.Contains(ensemble.Log, static record => record.Id.Id == 905);
    }

    private static void Secure(CoordinationServerOptions options, TestAuthority? authority, string? password)
    {
        QuorumSaslOptions sasl = options.QuorumSasl;
        if (password is not null)
            (sasl.Enabled, sasl.RequireOutgoing, sasl.RequireIncoming, sasl.UserName, sasl.Password) = (true, true, true, "peer", password);
        if (authority is null)
            return;

        options.QuorumTls.Enabled = true;
        options.QuorumTls.Certificate = PeerPair.Issue(authority, "127.0.0.1");
        options.QuorumTls.TrustedRoots.Add(authority.Root);
    }
}
