using System.Net;
using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Server.Tests.Hosting;

public sealed class EnsembleAuditTests
{
    [Fact]
    public async Task Only_the_receiving_member_audits_a_write_but_every_member_audits_the_cleanup_of_ephemeral_znodes()
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        using var log = new FakeLoggerProvider();
        using ILoggerFactory loggers = LoggerFactory.Create(logging => logging.AddProvider(log));
        var options = new EmbeddedEnsembleOptions
        {
            TickTime = TimeSpan.FromSeconds(2),
            LoggerFactory = loggers,
            Configure = static (_, member) => (member.AuditEnabled, member.Ensemble.HeartbeatTimeout) = (true, TimeSpan.FromSeconds(15)),
        };
        await using EmbeddedEnsemble ensemble = await EmbeddedEnsemble.StartAsync(3, options, cancellation);
        EmbeddedMember leader = await ensemble.WaitForLeaderAsync(cancellation);
        EmbeddedMember follower = ensemble.Members.First(member => member != leader);

        using RawClient client = await RawClient.ConnectAsync(new IPEndPoint(IPAddress.Loopback, follower.Port));
        await client.CreateAsync("/e", [], CreateMode.EphemeralSequential);
        await client.CreateAsync("/none/a", []);
        await client.CallAsync(OpCode.CloseSession, default(EmptyRecord));
        string closed = $"Session 0x{client.Session.SessionId:x} closed";
        await Eventually.HoldsAsync(
            () => Count("OrExpire\tznode=/e0000000000\t") == 3 && Count(closed) > 0,
            Hang.Limit, () => string.Join('\n', log.Lines()), cancellation);

        Assert.Equal(1, Count("operation=create\tznode=/e0000000000\tznode_type=ephemeral_sequential\tresult=success"));
        Assert.Equal(1, Count("operation=create\tznode=/none/a\tznode_type=persistent\tresult=failure"));
        Assert.Equal(1, Count(closed));

        int Count(string text) => log.Lines().Count(line => line.Contains(text, StringComparison.Ordinal));
    }
}
