using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;

namespace Coordination.Dashboard;

/// <summary>Provides options for the dashboard.</summary>
/// <remarks>
/// By default, the dashboard is read-only. In the Development environment, it answers direct requests from the local machine. In any other
/// environment, it is closed until you set <see cref="ReadPolicy"/>, <see cref="LoginToken"/> or <see cref="TrustLoopback"/>.
/// </remarks>
public sealed class CoordinationDashboardOptions
{
    private const int MinTokenLength = 16;

    /// <summary>Gets or sets the service key of a keyed client, or <see langword="null"/> to use the default client.</summary>
    public object? ServiceKey { get; set; }

    /// <summary>Gets or sets the name of the authorization policy that viewers must satisfy.</summary>
    /// <remarks>A viewer can read every znode that the client can read.</remarks>
    public string? ReadPolicy { get; set; }

    /// <summary>
    /// Gets or sets a login token that viewers need in every environment, in addition to any <see cref="ReadPolicy"/>. It is never logged.
    /// </summary>
    /// <remarks>It must have at least 16 characters from the Base64 or Base64url alphabet.</remarks>
    public string? LoginToken { get; set; }

    /// <summary>
    /// Gets or sets a value that indicates whether direct requests from the local machine are trusted outside the Development environment
    /// too. The default is <see langword="false"/>.
    /// </summary>
    /// <remarks>
    /// A reverse proxy or tunnel on the same machine can make every request look local, and would then expose the dashboard.
    /// </remarks>
    public bool TrustLoopback { get; set; }

    /// <summary>
    /// Gets or sets the name of the authorization policy that a viewer must also satisfy to edit znodes, control jobs, ask lock holders
    /// to release and break locks. If it is <see langword="null"/>, the dashboard is read-only.
    /// </summary>
    public string? WritePolicy { get; set; }

    /// <summary>
    /// Gets additional host names, without ports, that are accepted in the <c>Host</c> header on a loopback connection. <c>localhost</c>
    /// and loopback addresses are always accepted. Add the public name if a reverse proxy runs on the same machine.
    /// </summary>
    public IList<string> AllowedHosts { get; } = [];

    /// <summary>Gets or sets the znode path that the configuration page shows initially. The default is <c>/config</c>.</summary>
    public string ConfigurationPath { get; set; } = "/config";

    /// <summary>Gets or sets the znode path under which services are registered. The default is <c>/services</c>.</summary>
    /// <remarks>The dashboard also searches the rest of the tree for services, but visits only a limited number of znodes there.</remarks>
    public string ServicesPath { get; set; } = "/services";

    /// <summary>Gets the paths at and under which a lock is shown as an election. The list initially contains <c>/leaders</c>.</summary>
    /// <remarks>
    /// Curator's <c>LeaderSelector</c> and kazoo's <c>Election</c> create the same znodes as a lock, so only the path tells them apart from
    /// locks. A leader latch is recognized at any path.
    /// </remarks>
    public IList<string> ElectionPaths { get; } = [ElectionRecognition.DefaultPath];

    /// <summary>Gets or sets the parent path of all scheduled jobs. The default is <c>/scheduled-jobs</c>.</summary>
    public string JobsPath { get; set; } = ScheduledJobOptions.DefaultBasePath;

    /// <summary>
    /// Gets or sets a function that checks a value before it is saved. It receives the path and the text, and returns the reason to reject
    /// the value, or <see langword="null"/> to accept it. It is also called while the user types, and for each value that a rollback writes.
    /// </summary>
    public Func<ZnodePath, string, string?>? Validate { get; set; }

    /// <summary>How long scans and cached reads are kept after a viewer last requested them.</summary>
    internal TimeSpan IdleTimeout { get; set; } = TimeSpan.FromSeconds(15);

    /// <summary>The most znodes that a search for chroots, or for services outside <see cref="ServicesPath"/>, visits in one pass.</summary>
    internal int ServiceSearchLimit { get; set; } = 100_000;

    /// <summary>A client without a chroot that reads the shared services, for a host whose own client is not configured for them.</summary>
    internal ICoordinationClient? SharedServicesClient { get; set; }

    internal string? Violation() => TokenViolation() ?? (
        from path in (string[])[ConfigurationPath, ServicesPath, JobsPath, .. ElectionPaths]
        let reason = ZnodePath.Violation(path)
        where reason is not null
        select $"The dashboard path '{path}' is not a valid znode path: {reason}.").FirstOrDefault();

    /// <summary>Validates the login token, which must be usable without escaping in a URL fragment and in an HTTP header.</summary>
    private string? TokenViolation() =>
        LoginToken is null || (LoginToken.Length >= MinTokenLength && LoginToken.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '+' or '/' or '='))
            ? null
            : $"The dashboard's LoginToken must have at least {MinTokenLength} characters, and only ASCII letters, digits and - _ + / =. Check for spaces and line breaks.";
}
