using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Production;

[Collection(nameof(Exclusive))]
public sealed class ConnectedClientTests : IAsyncDisposable
{
    private const string Orders = "ensemble/apps/orders/orders.pem";

    private readonly ProductionEnsemble _production = new() { RelaxesTimeouts = true };
    private readonly List<CoordinationClient> _clients = [];

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_clients.Select(static client => client.DisposeAsync().AsTask()));
        await _production.DisposeAsync();
    }

    [Fact]
    public async Task A_revocation_waits_for_a_late_deployment_and_a_silent_member_is_unknown()
    {
        await StartAsync();
        File.Copy(_production.Directory.Combine(Orders), _production.Directory.Combine("deployed.pem"));
        CoordinationClient orders = Connect("deployed.pem");
        Znode held = await orders.CreateAsync("/apps/orders/held", default, new() { Kind = CreateKind.Ephemeral }, Cancellation);
        await _production.SucceedAsync("cert", "renew", "orders");
        Assert.Equal(["0 true", "1 true"], await SessionsAsync());

        RunningProcess revoke = _production.Start("cert", "revoke", "orders", "--previous", "--yes");
        await Eventually.HoldsAsync(() => revoke.Error.Contains("Waiting", StringComparison.Ordinal), () => revoke.Error);
        Assert.Contains("x509:CN=orders: 1 session from 127.0.0.1", revoke.Error, StringComparison.Ordinal);
        await _production.SucceedAsync("cert", "renew", "billing");
        Assert.DoesNotContain("revoked", await _production.SucceedAsync("cert", "list"), StringComparison.Ordinal);
        File.Copy(_production.Directory.Combine(Orders), _production.Directory.Combine("deployed.pem"), overwrite: true);
        await revoke.WaitForLineAsync(static line => line.StartsWith("Revoked 1", StringComparison.Ordinal), Hang.Limit, Cancellation);

        Assert.DoesNotContain("anyway", revoke.Error, StringComparison.Ordinal);
        Assert.NotNull(await orders.ExistsAsync(held.Path, Cancellation));
        Assert.Equal(" false", (await SessionsAsync("--context", "ensemble/context.json", "--server", _production.ConnectionString.Split(',')[0]))[0]);
        _production.Members[1].Kill();
        Assert.Equal(" false", (await SessionsAsync())[0]);
    }

    [Fact]
    public async Task A_neighbor_that_leaks_sessions_keeps_neither_the_administrator_nor_a_failover_out()
    {
        const int Limit = 60;
        await StartAsync();
        CoordinationClient orders = Connect(Orders);
        Znode held = await orders.CreateAsync("/apps/orders/held", default, new() { Kind = CreateKind.Ephemeral }, Cancellation);
        long session = orders.Session.Id;
        for (int i = 0; i < 10 * Limit; i++)
        {
            Task leak = Connect("ensemble/apps/billing/billing.pem").ExistsAsync("/apps/billing", Cancellation).AsTask();
            if (i < (3 * Limit) - 1)
                await leak;
        }

        await Eventually.HoldsAsync(async () => (await SessionsAsync())[0] == $"{3 * Limit} true", static () => "billing has not reached the limit");
        ProcessResult doctor = await _production.RunAsync("doctor", "--json");
        Assert.Contains("x509:CN=billing at 127.0.0.1 has reached maxClientCnxns", doctor.Output, StringComparison.Ordinal);

        _production.Members[(int)(session >> 56)].Kill();

        await orders.SyncAsync(held.Path, Cancellation);
        Assert.Equal((session, session), (orders.Session.Id, (await orders.ExistsAsync(held.Path, Cancellation))?.EphemeralOwner ?? 0));
    }

    private async Task StartAsync()
    {
        await _production.FollowAsync("Start the ensemble");
        await _production.FollowAsync("Add the applications");
    }

    private CoordinationClient Connect(string certificate)
    {
        _clients.Add(_production.Connect(certificate));
        return _clients[^1];
    }

    /// <summary>Returns the sessions of billing and of orders, each with whether the count is complete.</summary>
    private async Task<string[]> SessionsAsync(params string[] options) =>
    [
        .. JsonNode.Parse(await _production.SucceedAsync(["app", "list", "--json", .. options]))!.AsArray()
            .Select(static row => $"{row!["sessions"]} {row["sessionsAreComplete"]}"),
    ];
}
