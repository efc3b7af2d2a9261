using Coordination.Testing;
using Microsoft.Playwright;

namespace Coordination.Browser.Tests;

/// <summary>Opens the LiveBoard page with a fake event stream and a paused clock, so that the test controls what the page shows.</summary>
public sealed class ScriptedPage(Chromium chromium) : IAsyncLifetime
{
    private const string Script = """
        window.EventSource = class { constructor() { window.feed = this; } };
        window.board = {
          instance: 'board-1',
          server: '127.0.0.1:2181',
          session: { id: '0x1a1f8a676b90001', state: 'Connected', timeoutMilliseconds: 6000, safeForMilliseconds: 4000 },
          leadership: { leads: true, counted: 12, participants: [{ id: 'board-1', isSelf: true }, { id: 'board-2', isSelf: false }] },
          lock: { state: 'Idle', queue: [{ id: 'board-2', isSelf: false }] },
          motto: 'Hello',
          instances: [1, 2].map(n =>
            ({ id: `board-${n}`, address: `http://127.0.0.1:508${n}/`, since: '2026-01-01T12:00:00Z', isSelf: n === 1 })),
          servers: ['Leading', 'Following', 'Looking', 'Stopped'].map((state, n) =>
            ({ id: n + 1, address: `127.0.0.1:218${n + 1}`, state, zxid: '0x10000002a', clients: 2 })),
        };
        """;

    private readonly TempDirectory _directory = new("liveboard-page-");
    private Board? _host;

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    /// <summary>Reloads the page and returns it. The reloaded page has not received any event yet.</summary>
    public async Task<IPage> OpenAsync(int width = 1180)
    {
        if (_host is null)
        {
            _host = await Board.HostAsync(chromium, _directory.Combine("data"));
            await _host.Page.AddInitScriptAsync(Script);
            await _host.Page.Clock.InstallAsync(new() { TimeString = "2026-01-01T12:00:00Z" });
            await _host.Page.Clock.PauseAtAsync("2026-01-02T12:00:00Z");
        }

        await _host.Page.UnrouteAllAsync();
        await _host.Page.SetViewportSizeAsync(width, 900);
        await _host.Page.ReloadAsync();
        return _host.Page;
    }

    /// <summary>Runs the JavaScript in <paramref name="change"/>, and then sends the <c>board</c> object to the page as an event.</summary>
    public static Task SendAsync(IPage page, string change = "") =>
        page.EvaluateAsync($"() => {{ {change}; feed.onopen?.(); feed.onmessage({{ data: JSON.stringify(board) }}); }}");

    public async ValueTask DisposeAsync()
    {
        if (_host is not null)
            await _host.DisposeAsync();
        _directory.Dispose();
    }
}
