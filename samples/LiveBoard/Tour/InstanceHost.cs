using System.Reactive.Concurrency;
using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using Coordination.Client;
using Coordination.Server;

namespace LiveBoard;

/// <summary>One run of the application, with its own web server, services, session and network link, as a separate process would have.</summary>
internal sealed class InstanceHost : IAsyncDisposable
{
    private readonly EmbeddedLink _link;
    private readonly WebApplication _app;
    private IDisposable? _subscription;
    private IDisposable? _session;
    private volatile InstanceReport? _report;
    private volatile bool _hasCrashed;

    public InstanceHost(string id, EmbeddedEnsemble ensemble)
    {
        _link = ensemble.OpenLink();
        var builder = WebApplication.CreateBuilder(new WebApplicationOptions
        {
            Args = ["--urls=http://127.0.0.1:0", "--hostBuilder:reloadConfigOnChange=false"],
            ContentRootPath = AppContext.BaseDirectory,
        });
        builder.Logging.AddFilter(level => level >= LogLevel.Error && !_hasCrashed);
        builder.Services.AddSingleton<IHostLifetime>(new NoSignals());
        builder.AddBoard(_link.ConnectionString, new BoardIdentity(id));
        _app = builder.Build();
        _app.UseFileServer();
        _app.MapBoard();
        Lock = _app.Services.GetRequiredService<BoardLock>();
    }

    public BoardLock Lock { get; }

    public InstanceReport? Report => _report;

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        // The host would log a canceled start as an error.
        await _app.StartAsync(CancellationToken.None);
        _session = _app.Services.GetRequiredService<ICoordinationClient>().HoldSession();
        string address = _app.Urls.First();
        string[] servers = _link.ConnectionString.Split(',');
        IObservable<BoardState> states = _app.Services.GetRequiredService<BoardFeed>().States;
        _subscription = states.Subscribe(state => _report = new InstanceReport(address, Array.IndexOf(servers, state.Server) + 1, state));
        await states.FirstAsync().ToTask(cancellationToken, Scheduler.Default);
    }

    /// <summary>Blocks the link, so that disposal cannot release the lock or close the session.</summary>
    public void Crash()
    {
        _hasCrashed = true;
        _link.Block();
    }

    public async ValueTask DisposeAsync()
    {
        _subscription?.Dispose();
        _session?.Dispose();
        if (_hasCrashed)
            await _link.RefuseAsync();
        await _app.StopAsync();
        await _app.DisposeAsync();
        await _link.DisposeAsync();
    }

    /// <summary>Leaves Ctrl+C to the tour, which stops the instances itself.</summary>
    private sealed class NoSignals : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
