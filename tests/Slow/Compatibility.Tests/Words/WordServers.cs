using System.Net;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Words;

/// <summary>An Apache server and a Coordination server that have both run the same <see cref="WordScene"/> workload.</summary>
public sealed class WordServers : IAsyncLifetime
{
    private ApacheServer? _apache;
    private CoordinationProcess? _own;
    private WordScene? _theirs;
    private WordScene? _ours;

    internal WordScene Theirs => _theirs!;

    internal WordScene Ours => _ours!;

    public async ValueTask InitializeAsync()
    {
        ServerProcessOptions options = new() { TickTime = 2000 };
        _apache = await ApacheServer.StartAsync(options, TestContext.Current.CancellationToken);
        _own = await CoordinationProcess.StartAsync(options, TestContext.Current.CancellationToken);
        _theirs = await WordScene.PlayAsync(IPEndPoint.Parse(_apache.ConnectionString));
        _ours = await WordScene.PlayAsync(IPEndPoint.Parse(_own.ConnectionString));
    }

    public async ValueTask DisposeAsync()
    {
        _theirs?.Dispose();
        _ours?.Dispose();
        if (_apache is not null)
            await _apache.DisposeAsync();
        if (_own is not null)
            await _own.DisposeAsync();
    }
}
