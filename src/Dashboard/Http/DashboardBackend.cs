using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Recipes;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Coordination.Dashboard;

internal sealed class DashboardBackend
{
    private const int MaxViews = 64;

    private readonly Dictionary<string, Func<ViewRequest, CancellationToken, Task<JsonObject?>>> _views;
    private readonly IdleCache<SharedRead> _reads;
    private readonly BackgroundWork _work;

    public DashboardBackend(IServiceProvider services, CoordinationDashboardOptions options)
    {
        object? key = options.ServiceKey;
        Client = key is null ? services.GetRequiredService<ICoordinationClient>() : services.GetRequiredKeyedService<ICoordinationClient>(key);
        CoordinationOptions limits = services.GetRequiredService<IOptionsMonitor<CoordinationOptions>>().Get(key?.ToString());
        var logger = new OneLineLogger(services.GetRequiredService<ILoggerFactory>().CreateLogger(DashboardLog.Category));
        _work = new(logger, options.IdleTimeout, services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping);
        _reads = new(_work, MaxViews);
        Connection = new(Client);

        var reader = new ZnodeReader(Client, limits.MaxReplySize);
        var sharedReader = new ZnodeReader(Client.SharedServices?.Client ?? options.SharedServicesClient ?? Client, limits.MaxReplySize);
        var applications = new ApplicationScans(reader, _work, options);
        var inheritance = new InheritanceStatus(Client);
        var scans = new RecipeScans(reader, (sharedReader, Client.SharedServices?.Path ?? ApplicationRegistry.ServicesPath), _work, options);
        var recipes = new RecipeViews(scans);
        var searches = new SearchViews(reader, _work, applications, options.ConfigurationPath);
        var znodes = new ZnodeViews(reader, inheritance, _work);
        var history = new HistoryViews(Client, applications, options.ConfigurationPath);
        var ensemble = new EnsembleSampler(Client);
        var overview = new OverviewView(Connection, new(Client, scans, applications, ensemble, _work), _work);
        Editor = new(Client, options.ConfigurationPath, options.Validate, logger, () =>
        {
            searches.ForgetRollouts();
            _reads.Clear();
        });
        Jobs = new(Client, options.JobsPath, logger, _reads.Clear);
        Queues = new(new(applications.Queues), logger, _reads.Clear);
        Holders = new(reader, scans.IsElection, logger, _reads.Clear);
        _views = new(StringComparer.Ordinal)
        {
            ["overview"] = (request, _) => overview.ReadAsync(request.App),
            ["applications"] = (_, token) => applications.ListAsync(token),
            ["locks"] = (request, token) => recipes.QueuesAsync(request, elections: false, token),
            ["elections"] = (request, token) => recipes.QueuesAsync(request, elections: true, token),
            ["partitions"] = new PartitionViews(scans).ReadAsync,
            ["services"] = recipes.ServicesAsync,
            ["configuration"] = searches.ConfigurationAsync,
            ["uses"] = (request, token) => KeyInstancesView.ReadAsync(Client, request, token),
            ["jobs"] = new JobViews(applications, options.JobsPath).JobsAsync,
            ["queues"] = new QueueViews(applications).ReadAsync,
            ["history"] = history.HistoryAsync,
            ["revision"] = history.RevisionAsync,
            ["search"] = searches.SearchAsync,
            ["znode"] = znodes.ZnodeAsync,
            ["value"] = znodes.ValueAsync,
            ["clients"] = new ClientsView(Client, ensemble).ReadAsync,
            ["ensemble"] = (_, token) => EnsembleView.ReadAsync(ensemble, token),
        };
    }

    public ICoordinationClient Client { get; }

    public ConnectionCheck Connection { get; }

    public ZnodeEditor Editor { get; }

    public JobEditor Jobs { get; }

    public QueueEditor Queues { get; }

    public HolderActions Holders { get; }

    /// <returns>The latest result, or null while the first read is still running.</returns>
    public Task<ReadResult?> ReadAsync(ViewRequest request)
    {
        if (!_views.TryGetValue(request.View, out var view))
            throw new RequestRejectedException(StatusCodes.Status404NotFound, "The dashboard has no such view.");

        // Cache the expensive views for longer: "ensemble" and "clients" connect to every server, "jobs" reads every job, "queues" lists
        // every item, and "history" reads the whole configuration to detect writes that are missing from the history.
        var reuseFor = TimeSpan.FromMilliseconds(request.View is "ensemble" or "clients" or "history" or "jobs" or "queues" ? 800 : 80);
        return _reads.GetOrAdd(request, idle => new(_work, token => view(request, token), reuseFor, idle)).GetAsync();
    }

    public async Task<JsonObject> WriteAsync(
        Func<DashboardBackend, ZnodeChange, CancellationToken, Task<JsonObject>> apply, ZnodeChange change, CancellationToken aborted)
    {
        // A client without a session ID has not failed yet. It connects on its first call.
        if (Client.Session.Id != 0 && Connection.FindProblem() is { } problem)
            throw new RequestRejectedException(StatusCodes.Status503ServiceUnavailable, $"Nothing was changed. {problem}");

        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(aborted, _work.Stopping);
        try
        {
            return await apply(this, change, cancellation.Token);
        }
        catch (CoordinationException e)
        {
            throw ZnodeEditor.Explain(e);
        }
        catch (Exception e) when (e is InvalidDataException or TimeoutException)
        {
            throw new RequestRejectedException(StatusCodes.Status422UnprocessableEntity, e.Message, e);
        }
        catch (OperationCanceledException e) when (!aborted.IsCancellationRequested)
        {
            throw new RequestRejectedException(
                StatusCodes.Status503ServiceUnavailable, "The application is stopping. Check the current value before you try again.", e);
        }
    }
}
