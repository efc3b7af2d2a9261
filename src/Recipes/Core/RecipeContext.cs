using System.Reactive.Linq;
using System.Reflection;
using System.Runtime.CompilerServices;
using Coordination.Client;
using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

/// <summary>
/// The dependencies that all recipes share. <c>Time</c> is the clock for timeouts and delays, and <c>Traces</c> enables tracing.
/// </summary>
internal sealed record RecipeContext(ICoordinationClient Client, ILogger Logger, RecipeMetrics Metrics, TimeProvider Time, bool Traces = true)
{
    /// <summary>The default owner identity in a contender's data: the host name and process id.</summary>
    public static readonly string DefaultIdentity = Invariant($"{Environment.MachineName}/{Environment.ProcessId}");

    private static readonly ContenderIdentity ProgramIdentity = IdentityIn(Assembly.GetEntryAssembly()?.GetName().Name);

    private static readonly ConditionalWeakTable<ICoordinationClient, RecipeContext> OfClients = [];

    /// <summary>The client. A copy of the context with another client has that client's <see cref="Slots"/>.</summary>
    public ICoordinationClient Client { get; init => (field, Slots) = (value, ClientSlots.Of(value)); } = Client;

    public ClientSlots Slots { get; private init; } = ClientSlots.Of(Client);

    /// <summary>The default data of a lock's contender: the default identity and the application's name.</summary>
    public ContenderIdentity LockIdentity { get; private init; } = ProgramIdentity;

    /// <summary>Whether a denied lock degrades the client's health check. See <see cref="LockDenials"/>.</summary>
    public bool ReportsDenials { get; init; } = true;

    public CleanupWait Cleanups { get; private init; } = new(Client, Time);

    public ForeignChildReport ForeignChildren { get; } = new(Client, Logger, Time);

    public NameMapper Names { get; } = new(Logger);

    /// <summary>Creates a loop that logs its failures with the general event.</summary>
    public BackgroundLoop Loop(string subject) => new(Client, Time, subject, error => Logger.BackgroundWorkFailed(subject, error));

    /// <summary>Keeps a watch alive with a loop that ends with the subscription. See <see cref="BackgroundLoop.Retry"/>.</summary>
    public IObservable<T> KeepWatching<T>(ZnodePath path, IObservable<T> source, Action<Exception>? interrupted = null) =>
        Observable.Using(() => Loop($"Watching {path}"), loop => loop.Retry(source, interrupted));

    /// <summary>Under a build tool, waits until canceled, so that the caller never takes work from the application's real instances.</summary>
    public Task StandByUnderBuildToolAsync(CancellationToken cancellationToken) =>
        BuildTool.Current is null ? Task.CompletedTask : Task.Delay(Timeout.InfiniteTimeSpan, Time, cancellationToken);

    /// <summary>Returns a context whose lock znodes store the given application name, or the entry assembly's if there is none.</summary>
    public RecipeContext ForApplication(string? name) =>
        string.IsNullOrEmpty(name) ? this : this with { LockIdentity = IdentityIn(name) };

    /// <summary>Returns a context with the client's logger, for a recipe that is constructed without dependency injection.</summary>
    /// <remarks>Such recipes have no host, so each shuts down on its own.</remarks>
    public static RecipeContext Of(ICoordinationClient client) => SharedBy(client) with { Cleanups = new(client, TimeProvider.System) };

    /// <summary>Like <see cref="Of"/>, for a lock or semaphore. Those are created for each request, and never begin a shutdown.</summary>
    public static RecipeContext SharedBy(ICoordinationClient client)
    {
        ArgumentNullException.ThrowIfNull(client);

        // The recipes of a client share their reports, so that a warning is logged once.
        return OfClients.GetValue(client, static c => new(c, CoordinationDiagnostics.GetLogger(c), RecipeMetrics.Shared, TimeProvider.System));
    }

    private static ContenderIdentity IdentityIn(string? application) =>
        new(ContenderIdentity.WithApplication(DefaultIdentity, application)) { NamesWork = true };
}
