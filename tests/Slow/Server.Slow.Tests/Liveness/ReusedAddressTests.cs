using Coordination.Testing;

namespace Coordination.Server.Slow.Tests.Liveness;

/// <summary>A member of ensemble "a" stops, and a server of ensemble "b" gets its address.</summary>
[Collection(nameof(Exclusive))]
public sealed class ReusedAddressTests
{
    /// <summary>Longer than two of the pauses after which a member dials a stopped one again.</summary>
    private static readonly TimeSpan Observation = TimeSpan.FromSeconds(12);

    [Theory]
    [InlineData(FakeDns.NoSuchName)]
    [InlineData(FakeDns.Refuses)]
    public Task Server_with_data_neither_stops_the_quorum_nor_limits_its_memory(string answer) => RunAsync(
        [new(1, 1), new(3, 3), new(3, 2), new(1, 1) { IsChart = false }],
        async site =>
        {
            await site.ReplaceMemberAsync(answer);
            await Task.Delay(Observation, Cancellation);
            await site.RequireUnharmedAsync();
        });

    [Theory]
    [InlineData(FakeDns.NoSuchName)]
    [InlineData(FakeDns.Refuses)]
    public Task New_server_whose_peers_do_not_resolve_does_not_join(string answer) => RunAsync(
        [new(1, 1) { HasData = false }, new(3, 3) { HasData = false }, new(1, 1) { HasData = false, IsChart = false }],
        async site =>
        {
            await site.ReplaceMemberAsync(answer);
            await Task.Delay(Observation, Cancellation);
            Assert.True(await site.Stranger.ModeAsync(Cancellation) is null, $"The new server has joined.\n{site.Stranger}");
            await site.RequireUnharmedAsync();
        });

    [Fact]
    public Task Foreign_server_stops_the_quorum_once_DNS_or_its_certificate_identifies_it_as_the_voter() => RunAsync(
        [new(1, 1), new(3, 3), new(1, 1) { UsesTls = true }],
        async site =>
        {
            await site.ReplaceMemberAsync(FakeDns.Refuses);
            if (site.Layout.UsesTls)
            {
                // The first member to stop can start an election before the other has met the stranger, which must then answer a vote.
                site.ResolveStrangersPeers();
            }
            else
            {
                await Task.WhenAll(site.Remaining.Select(static member => member.LogsAsync("[907]")));
                site.RestoreName();
            }

            await Task.WhenAll(site.Remaining.Select(static member => member.LogsAsync("[756]")));
            Assert.DoesNotContain(site.Remaining, static member => member.HasLogged("[940]"));
        });

    [Fact]
    public Task Leader_is_replaced_while_DNS_denies_that_the_running_members_exist() => RunAsync(
        [new(1, 1) { HasData = false }],
        async site =>
        {
            site.Answer("a", FakeDns.NoSuchName);
            await Task.Delay(Observation, Cancellation);
            await site.Ensemble.RequireFailoverAsync("no name exists");
        });

    private static Task RunAsync(Layout[] layouts, Func<Site, Task> test)
    {
        Peers.Require(Peer.Namespaces);
        FakeDns.RequireCompiler();
        return Scenarios.RunAsync([.. layouts.Select(layout => ($"{layout}", (Func<Task>)(() => RunAsync(layout, test))))]);
    }

    private static async Task RunAsync(Layout layout, Func<Site, Task> test)
    {
        using FakeDns dns = new();
        using QuorumTlsFiles tls = new();
        await using DividedNetwork network = await DividedNetwork.CreateAsync(3);
        Dictionary<string, string> settings = layout.UsesTls ? tls.Write("a1.test", "a2.test", "a3.test", "b1.test") : [];
        (settings["quorumListenOnAllIPs"], settings["standaloneEnabled"]) = ("true", "false");
        if (layout.IsChart)
        {
            settings["db.autocreate"] = "false";
            settings["reconfigEnabled"] = settings["coordination.membersInDataDir"] = settings["coordination.bootstrapWhenAllEmpty"] = "true";
        }

        ProcessEnsembleOptions options = new() { Network = network, Environment = await dns.BuildAsync(), Configuration = settings };
        await using var first = ProcessEnsemble.Create(options);
        await using var second = ProcessEnsemble.Create(options);
        Site site = new(layout, dns, first, second, network.AddressOf(4));
        await site.StartAsync();
        await test(site);
    }

    /// <param name="Stopped">The id of the member that stops.</param>
    /// <param name="StrangerId">The id that the server at its address has in the other ensemble.</param>
    private sealed record Layout(int Stopped, int StrangerId, bool IsChart = true, bool HasData = true, bool UsesTls = false);

    private sealed class Site(Layout layout, FakeDns dns, ProcessEnsemble first, ProcessEnsemble second, string unusedAddress)
    {
        public Layout Layout => layout;

        public ProcessEnsemble Ensemble => first;

        public MemberProcess Stranger => second.Members[layout.Stopped - 1];

        public IEnumerable<MemberProcess> Remaining => first.Members.Where(member => member.Id != layout.Stopped);

        public async Task StartAsync()
        {
            // As the only voter, the stranger has a leader without two more processes.
            Configure(Stranger, "b", layout.HasData ? [layout.StrangerId] : [1, 2, 3], "coordination.memoryLimitInKb=131072");
            await File.WriteAllTextAsync(Path.Combine(Stranger.DataDirectory, "myid"), $"{layout.StrangerId}", Cancellation);
            if (layout.HasData)
            {
                dns.Set($"b{layout.StrangerId}.test", Stranger.Host);
                Stranger.Start();
                await second.WriteAsync(Stranger);
                await Stranger.StopAsync();
            }

            foreach (MemberProcess member in first.Members)
            {
                dns.Set($"a{member.Id}.test", member.Host);
                Configure(member, "a", [1, 2, 3]);
            }

            first.StartAll();
            await Task.WhenAll(first.Members.Select(first.WriteAsync));
        }

        public void Answer(string ensemble, string answer)
        {
            for (int id = 1; id <= 3; id++)
                dns.Set($"{ensemble}{id}.test", answer);
        }

        /// <summary>Gives the stranger's peers an unused address. It answers no vote under an id whose name does not resolve.</summary>
        public void ResolveStrangersPeers()
        {
            foreach (MemberProcess member in Remaining)
                dns.Set($"b{member.Id}.test", unusedAddress);
        }

        public void RestoreName() => dns.Set($"a{layout.Stopped}.test", Stranger.Host);

        public async Task ReplaceMemberAsync(string answer)
        {
            await first.Members[layout.Stopped - 1].KillAsync();
            await Task.WhenAll(Remaining.Select(first.WriteAsync));
            dns.Set($"a{layout.Stopped}.test", answer);
            Answer("b", answer);
            dns.Set($"b{layout.StrangerId}.test", Stranger.Host);
            Stranger.Start();
            await Stranger.LogsAsync("[100]");
        }

        /// <summary>Requires that both ensembles serve, and that the stopped member can return.</summary>
        public async Task RequireUnharmedAsync()
        {
            Assert.False(Remaining.Any(static member => member.HasLogged("[756]")), $"The quorum has stopped.\n{first}");
            Assert.False(Remaining.Any(static member => member.HasLogged("[940]")), $"The foreign memory limit counts.\n{first}");
            await Task.WhenAll(Remaining.Select(first.WriteAsync));
            if (layout.HasData)
                await second.WriteAsync(Stranger);

            await Stranger.KillAsync();
            RestoreName();
            first.StartAll();
            await Task.WhenAll(first.Members.Select(first.WriteAsync));
        }

        private static void Configure(MemberProcess member, string ensemble, int[] voters, params string[] settings)
        {
            member.WriteConfiguration();
            string[] kept = [.. File.ReadLines(member.ConfigurationFile).Where(static line => !line.StartsWith("server.", StringComparison.Ordinal))];
            IEnumerable<string> members = Enumerable.Range(1, 3)
                .Select(id => $"server.{id}={ensemble}{id}.test:2888:3888:{(voters.Contains(id) ? "participant" : "observer")}");
            File.WriteAllLines(member.ConfigurationFile, [.. kept, .. settings, .. members]);
        }
    }
}
