using Coordination.Testing;

namespace Coordination.Server.Slow.Tests.Liveness;

/// <summary>Tests that an election does not depend on DNS, but still follows it.</summary>
[Collection(nameof(Exclusive))]
public sealed class DnsFailoverTests : IDisposable
{
    private readonly FakeDns _dns = new();
    private readonly QuorumTlsFiles _tls = new();

    public void Dispose()
    {
        _dns.Dispose();
        _tls.Dispose();
    }

    [Theory]
    [InlineData(FakeDns.Refuses, false)]
    [InlineData(FakeDns.Refuses, true)]
    [InlineData(FakeDns.Hangs, false)]
    [InlineData(FakeDns.Hangs, true)]
    public async Task Leader_is_replaced_while_DNS_is_down(string fault, bool usesTls)
    {
        await using DividedNetwork network = await DividedNetwork.CreateAsync(3);
        await using ProcessEnsemble ensemble = await CreateAsync(network, usesTls);
        Answer(network.AddressOf);
        ensemble.StartAll();
        await ensemble.ServesAsync(Cancellation);

        Answer(_ => fault);
        await ensemble.RequireFailoverAsync($"DNS {fault}");
    }

    [Theory]
    [InlineData(FakeDns.Refuses, false)]
    [InlineData(FakeDns.Refuses, true)]
    [InlineData(FakeDns.Hangs, false)]
    [InlineData(FakeDns.Hangs, true)]
    public async Task Member_whose_name_has_never_resolved_is_reached_at_the_address_that_it_dialed_from(string fault, bool usesTls)
    {
        await using DividedNetwork network = await DividedNetwork.CreateAsync(3);
        await using ProcessEnsemble ensemble = await CreateAsync(network, usesTls);

        // Server 2 either leads at first or wins the next election.
        Answer(id => id == 2 ? fault : network.AddressOf(id));
        ensemble.StartAll();
        await ensemble.RequireFailoverAsync($"DNS {fault} for one member from the start");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Changed_address_is_used_although_the_old_one_drops_packets(bool usesTls)
    {
        await using DividedNetwork network = await DividedNetwork.CreateAsync(3);
        await using ProcessEnsemble ensemble = await CreateAsync(network, usesTls);
        await ChangeSecondAddressesAsync("add", ensemble.Members);
        Answer(id => network.AddressOf(10 + id));
        ensemble.StartAll();
        MemberProcess leader = await ensemble.ServesAsync(Cancellation);

        await ChangeSecondAddressesAsync("del", ensemble.Members.Where(member => member != leader));
        Answer(network.AddressOf);
        await ensemble.RequireFailoverAsync("the followers' addresses have changed");

        Task ChangeSecondAddressesAsync(string verb, IEnumerable<MemberProcess> members) => Task.WhenAll(members.Select(
            member => network.RunOnAsync(member.Id, Peers.IpTool, "addr", verb, $"{network.AddressOf(10 + member.Id)}/24", "dev", "eth0")));
    }

    [Fact]
    public async Task Handshake_with_an_old_address_does_not_delay_the_election()
    {
        await using DividedNetwork network = await DividedNetwork.CreateAsync(3);
        await using ProcessEnsemble ensemble = await CreateAsync(network, usesTls: true);
        (MemberProcess moving, string old) = (ensemble.Members[0], network.AddressOf(11));
        await network.RunOnAsync(1, Peers.IpTool, "addr", "add", $"{old}/24", "dev", "eth0");
        Answer(id => id == 1 ? old : network.AddressOf(id));
        moving.Start();
        await moving.LogsAsync("[100]");

        // The kernel accepts the connection for the paused member.
        moving.Pause();
        ensemble.Members[1].Start();
        await Eventually.HoldsAsync(
            async () => (await network.RunOnAsync(2, "ss", "-Htn", "state", "established", "dst", old)).Trim().Length > 0, ensemble.ToString);
        await network.RunOnAsync(1, Peers.IpTool, "addr", "del", $"{old}/24", "dev", "eth0");
        Answer(network.AddressOf);
        moving.Resume();

        await ensemble.WriteAsync(moving).WaitAsync(TimeSpan.FromSeconds(5), Cancellation);
    }

    private void Answer(Func<long, string> answer)
    {
        for (long id = 1; id <= 3; id++)
            _dns.Set($"zk{id}.test", answer(id));
    }

    private async Task<ProcessEnsemble> CreateAsync(DividedNetwork network, bool usesTls)
    {
        Dictionary<string, string> settings = usesTls ? _tls.Write("zk1.test", "zk2.test", "zk3.test") : [];
        settings["quorumListenOnAllIPs"] = "true";
        var ensemble = ProcessEnsemble.Create(new()
        {
            Network = network,
            Environment = await _dns.BuildAsync(),
            Configuration = settings,
        });
        foreach (MemberProcess member in ensemble.Members)
        {
            member.WriteConfiguration();
            string text = await File.ReadAllTextAsync(member.ConfigurationFile, Cancellation);
            foreach (MemberProcess named in ensemble.Members)
                text = text.Replace($"={named.Host}:", $"=zk{named.Id}.test:", StringComparison.Ordinal);
            await File.WriteAllTextAsync(member.ConfigurationFile, text, Cancellation);
        }

        return ensemble;
    }
}
