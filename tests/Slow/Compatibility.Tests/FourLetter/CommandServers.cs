using System.Net;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.FourLetter;

/// <summary>An Apache server and a Coordination server that have both run the same <see cref="CommandFixture"/> workload.</summary>
public sealed class CommandServers : IAsyncLifetime
{
    private ApacheServer? _apache;
    private CoordinationProcess? _coordination;
    private CommandFixture? _apacheFixture;
    private CommandFixture? _coordinationFixture;

    internal CommandFixture Apache => _apacheFixture!;

    internal CommandFixture Coordination => _coordinationFixture!;

    public async ValueTask InitializeAsync()
    {
        ServerProcessOptions options = new() { TickTime = 2000 };
        _apache = await ApacheServer.StartAsync(options, TestContext.Current.CancellationToken);
        _coordination = await CoordinationProcess.StartAsync(options, TestContext.Current.CancellationToken);
        _apacheFixture = await CommandFixture.RunWorkloadAsync(IPEndPoint.Parse(_apache.ConnectionString));
        _coordinationFixture = await CommandFixture.RunWorkloadAsync(IPEndPoint.Parse(_coordination.ConnectionString));
    }

    public async ValueTask DisposeAsync()
    {
        _apacheFixture?.Dispose();
        _coordinationFixture?.Dispose();
        if (_apache is not null)
            await _apache.DisposeAsync();
        if (_coordination is not null)
            await _coordination.DisposeAsync();
    }
}
