using System.Globalization;
using Coordination.Testing;

namespace Coordination.Server.Slow.Tests.Liveness;

/// <summary>Tests a firewall that silently drops the packets of an idle election connection, and admits new connections.</summary>
[Collection(nameof(Exclusive))]
public sealed class FirewallFailoverTests
{
    private const int IdleMilliseconds = 2_500;

    [Theory]
    [InlineData(MemberKind.Current, 1)]
    [InlineData(MemberKind.Current, 1, true)]
    [InlineData(MemberKind.LatestRelease, 1, true)]
    [InlineData(MemberKind.LatestRelease, 2, true)]
    [InlineData(MemberKind.Apache, 1)]
    [InlineData(MemberKind.Apache, 2)]
    public async Task Leader_is_replaced_although_the_connection_between_its_followers_is_forgotten(MemberKind kind, int id, bool usesTls = false)
    {
        MemberKind[] kinds = [MemberKind.Current, MemberKind.Current, MemberKind.Current];
        kinds[id - 1] = kind;
        await using DividedNetwork network = await DividedNetwork.CreateAsync(3);
        using QuorumTlsFiles tls = new();
        Dictionary<string, string> settings = usesTls ? tls.Write(network.AddressOf(1), network.AddressOf(2), network.AddressOf(3)) : [];
        await using ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(
            new() { Network = network, Kinds = kinds, Configuration = settings }, Cancellation);
        while (await ensemble.ServesAsync(Cancellation) is { Id: not 3 } leader)
        {
            await leader.KillAsync();
            await ensemble.ServesAsync(Cancellation);
            leader.Start();
        }

        string connection = "";
        await Eventually.HoldsAsync(
            async () => IsIdle(connection = await network.RunOnAsync(1, "ss", "-Htni", "state", "established", "dst", network.AddressOf(2))),
            () => connection);
        string port = WordAfter($"{network.AddressOf(2)}:", connection.Replace("]", "", StringComparison.Ordinal));

        // The rules name the other host, because a client of this test can get the same port number on its own host.
        await network.RunOnAsync(1, Peers.IpTool, "rule", "add", "to", network.AddressOf(2), "ipproto", "tcp", "dport", port, "blackhole");
        await network.RunOnAsync(2, Peers.IpTool, "rule", "add", "to", network.AddressOf(1), "ipproto", "tcp", "sport", port, "blackhole");

        await ensemble.RequireFailoverAsync($"a firewall has forgotten the election connection (server {id} is {kind})");
    }

    /// <summary>Whether the output of <c>ss</c> shows exactly one connection, which has received no data for a while.</summary>
    private static bool IsIdle(string connections) => connections.Trim().Split('\n') is [_, var details]
        && details.Contains("lastrcv:", StringComparison.Ordinal)
        && long.Parse(WordAfter("lastrcv:", details), CultureInfo.InvariantCulture) >= IdleMilliseconds;

    private static string WordAfter(string prefix, string text) => text.Split(prefix)[1].Split()[0];
}
