using Coordination.Client;
using Coordination.Protocol;
using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>Represents a znode subtree as a configuration source.</summary>
/// <remarks>
/// A source that is added with <c>AddCoordination().AddConfiguration(path)</c> uses the application's client. A source that is added to a
/// configuration builder loads before services exist, so it creates its own client and buffers its log messages. Call
/// <c>services.AddCoordinationLiveOptions()</c> to forward them to the application's log.
/// </remarks>
public sealed class CoordinationConfigurationSource : IConfigurationSource
{
    /// <summary>Gets or sets the server list, optionally followed by a chroot, for example <c>h1:2181,h2:2181/shop</c>.</summary>
    public string ConnectionString { get; set; } = "";

    /// <summary>
    /// Gets or sets a value indicating whether <see cref="ConnectionString"/> may have a chroot that looks like a typing mistake. The default
    /// is <see langword="false"/>.
    /// </summary>
    public bool AllowUnusualChroot { get; set; }

    /// <summary>Gets or sets the path of the subtree to read. The default is <c>/config</c>.</summary>
    public string Root { get; set; } = "/config";

    /// <summary>Gets or sets how znodes map to configuration keys. The default is <see cref="ConfigurationLayout.KeyPerZnode"/>.</summary>
    public ConfigurationLayout Layout { get; set; }

    /// <summary>
    /// Gets or sets the application name (<c>spring.application.name</c>) for the <see cref="ConfigurationLayout.SpringCloud"/> layout. If
    /// <see langword="null"/>, only the shared settings are read.
    /// </summary>
    public string? ApplicationName { get; set; }

    /// <summary>
    /// Gets the active profiles (<c>spring.profiles.active</c>) for the <see cref="ConfigurationLayout.SpringCloud"/> layout. Later
    /// profiles override earlier ones.
    /// </summary>
    public IList<string> Profiles { get; } = [];

    /// <summary>
    /// Gets or sets a delegate that validates new values before they replace the current ones. Throw any exception to reject the whole
    /// update.
    /// </summary>
    /// <remarks>
    /// The delegate receives only the values of this source. After a rejection, the current values are kept, the reason is logged and the
    /// next change is validated again. A rejection during the first load makes that load fail.
    /// </remarks>
    public Action<IConfiguration>? Validate { get; set; }

    /// <summary>
    /// Gets or sets a predicate that identifies keys whose values are secret. If you set it, the log shows the new values of all other keys.
    /// </summary>
    /// <remarks>If <see langword="null"/> (the default), the log lists changed keys without their values.</remarks>
    public Func<string, bool>? IsSecret { get; set; }

    /// <summary>
    /// Gets or sets a value that indicates whether the application can start without this configuration. The default is
    /// <see langword="false"/>.
    /// </summary>
    /// <remarks>
    /// If <see langword="true"/> and the first load fails, for example because no server is reachable in time or the root does not exist,
    /// the source starts empty and loads the values later. Deleting the root removes the values. If <see langword="false"/>, a failed first
    /// load throws unless <see cref="FallbackFile"/> supplies values, and deleting the root keeps the current values. A malformed
    /// connection setting always throws.
    /// </remarks>
    public bool Optional { get; set; }

    /// <summary>
    /// Gets or sets a value that indicates whether changes are reloaded. If <see langword="false"/>, the values of the first successful
    /// load are kept until you call <see cref="IConfigurationRoot.Reload"/>. The default is <see langword="true"/>.
    /// </summary>
    public bool ReloadOnChange { get; set; } = true;

    /// <summary>
    /// Gets or sets how long a reload is delayed in case other znodes change too, so that a burst of writes causes one reload. Repeated
    /// writes to one znode do not extend the wait. The default is 250 milliseconds, or 15 milliseconds with <c>AddConfiguration</c>.
    /// </summary>
    public TimeSpan ReloadDelay { get; set; } = TimeSpan.FromMilliseconds(250);

    /// <summary>Gets or sets how long the first load or an explicit reload can block. The default is 10 seconds.</summary>
    public TimeSpan ConnectTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Gets or sets the path of a file that stores the last known values. The file is used when the values cannot be loaded at startup,
    /// and by options that reject a stored value then. It takes precedence over <see cref="CoordinationOptions.FallbackDirectory"/>.
    /// </summary>
    /// <remarks>
    /// Only the owner can read a new file, and an existing file keeps its mode. Several processes can share the file. It keeps
    /// its values if the root is deleted; to discard them, delete the file. The file is not used with an embedded server whose
    /// data is temporary. It serves only the root, chroot and environment that wrote it. Use a private, persistent folder.
    /// </remarks>
    public string? FallbackFile { get; set => field = string.IsNullOrWhiteSpace(value) ? null : value; }

    /// <summary>
    /// Gets or sets a value that indicates whether the source reports which changes it has applied or rejected. The default is
    /// <see langword="true"/>. Only a source that was added with <c>AddConfiguration</c> reports.
    /// </summary>
    /// <remarks>The report is one ephemeral znode under <c>/:config-status</c>. Read it with <see cref="ConfigurationRollout"/>.</remarks>
    public bool ReportStatus { get; set; } = true;

    /// <summary>
    /// Gets or sets a value that indicates whether <c>AddConfiguration</c> loads the values before it returns, even in Development. By
    /// default, the first read loads them, except in Development and under a test host, where they are loaded when the host is built.
    /// </summary>
    /// <remarks>
    /// This load uses the client settings that are registered so far. A test host adds its server later, so turn this option off in tests.
    /// </remarks>
    public bool LoadImmediately { get; set; }

    /// <summary>Gets the credentials that the source's client authenticates with.</summary>
    public IList<CoordinationCredential> Credentials { get; } = [];

    /// <summary>Gets or sets the TLS options of the source's client, including its client certificate.</summary>
    public TlsOptions Tls { get; set; } = new();

    /// <summary>Gets or sets the SASL options of the source's client.</summary>
    public SaslOptions Sasl { get; set; } = new();

    internal SourceDependencies Dependencies { get; } = new();

    /// <summary>Is set if the source uses a host's client.</summary>
    internal HostedSource? Hosted { get; set; }

    /// <summary>The host that checks the values. Null until one has chosen the values to start with.</summary>
    internal HostConfiguration? Host { get; set; }

    /// <inheritdoc/>
    public IConfigurationProvider Build(IConfigurationBuilder builder)
    {
        if (ReloadDelay < TimeSpan.Zero || ConnectTimeout <= TimeSpan.Zero)
            throw new InvalidOperationException("ReloadDelay must not be negative, and ConnectTimeout must be positive.");
        if (ReloadDelay.Days > 0 || ConnectTimeout.Days > 0)
            throw new InvalidOperationException("ReloadDelay and ConnectTimeout must be shorter than a day. Write 5 seconds as \"00:00:05\".");
        if (FallbackFile is not null)
            RequireOwnFallbackFile(builder);

        var provider = new CoordinationConfigurationProvider(this, Hosted is null ? StartPolicy.WithoutHost(this, builder) : null, builder as IConfigurationRoot);
        if (builder is not IConfigurationRoot && builder.Sources.IndexOf(this) is >= 0 and var position)
            provider.Earlier.Copies = new(builder, position, provider);
        provider.Earlier.IsIncomplete = Hosted is null;
        return provider;
    }

    internal SourceSettings ToSettings()
    {
        ZnodePath[] subtrees = ConfigurationRoots.PathsOf(this);
        return new(Root, subtrees, Layout, ReloadOnChange, ReloadDelay, Dependencies.Time, IsSecret);
    }

    /// <summary>Returns a path as a client without the chroot sees it.</summary>
    internal string ServerPathOf(string path) => "/" + (ConnectionString.Split('/', 2).ElementAtOrDefault(1)?.TrimEnd('/') + path).Trim('/');

    /// <summary>Why <see cref="Validate"/> rejects the values, or null if it accepts them.</summary>
    internal InvalidDataException? ValidationError(ConfigurationValues values)
    {
        if (Validate is not { } validate)
            return null;

        try
        {
            using var candidate = new ConfigurationRoot([new SnapshotProvider { Values = values }]);
            validate(candidate);
            return null;
        }
        catch (Exception e)
        {
            return new(OneLine($"Validation rejected the configuration under {Root}: {e.Message}"), e);
        }
    }

    private void RequireOwnFallbackFile(IConfigurationBuilder builder)
    {
        CoordinationConfigurationSource? first = builder.Sources.OfType<CoordinationConfigurationSource>()
            .FirstOrDefault(other => other != this && other.FallbackFile is { } file && Path.GetRelativePath(file, FallbackFile!) == ".");
        if (first is not null)
            throw new InvalidOperationException(OneLine($"The sources {first.Root} and {Root} have the same fallback file. Give each its own."));
    }
}
