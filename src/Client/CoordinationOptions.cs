namespace Coordination.Client;

/// <summary>Options for a client. All of them can be bound from configuration. Set callbacks on the builder instead.</summary>
public sealed class CoordinationOptions
{
    /// <summary>
    /// Gets or sets the servers and an optional chroot, for example <c>h1:2181,h2,[::1]:2182/app</c>. The default port is 2181. If the
    /// string is empty, the client connects to the registered <see cref="Protocol.ICoordinationEndpoint"/>.
    /// </summary>
    public string ConnectionString { get; set => field = value ?? ""; } = "";

    /// <summary>
    /// Gets or sets a value indicating whether the chroot may be any valid path. By default, a chroot that looks like a typing mistake, such
    /// as one with a comma, a port or a trailing space, is rejected.
    /// </summary>
    public bool AllowUnusualChroot { get; set; }

    /// <summary>Gets or sets the requested session timeout. The server clamps it to its own limits. The default is 20 seconds.</summary>
    public TimeSpan SessionTimeout { get; set; } = TimeSpan.FromSeconds(20);

    /// <summary>
    /// Gets or sets how long <see cref="ICoordinationClient.ConnectAsync"/> waits for a connection. This also limits the time that a single
    /// server may take to accept a connection. The default is 10 seconds.
    /// </summary>
    public TimeSpan ConnectTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>Gets or sets how long a call waits for a connection before it fails. The default is 15 seconds.</summary>
    public TimeSpan OperationTimeout { get; set; } = TimeSpan.FromSeconds(15);

    /// <summary>
    /// Gets or sets the maximum number of times a request is sent when connections are lost before its response arrives. The range is 1 to
    /// 100, where 1 disables resending. The default is 4.
    /// </summary>
    /// <remarks>The client resends only reads, and writes with an expected version whose earlier attempt was not applied.</remarks>
    public int MaxSendAttempts { get; set; } = 4;

    /// <summary>
    /// Gets or sets the safety margin for session loss. The client presumes the session lost this long before a server could expire it.
    /// The margin covers clock drift and scheduling delays. The default is 1 second.
    /// </summary>
    /// <remarks>
    /// The effective margin is the largest of this value, a quarter of the negotiated session timeout, and 1 second, but never more than
    /// half of the timeout. Sessions shorter than 2 seconds, which are meant for tests, therefore have a margin below 1 second.
    /// </remarks>
    public TimeSpan LostSafetyMargin { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Gets or sets how long the health check relies on the most recent response that was confirmed by a quorum. The default,
    /// <see langword="null"/>, means a third of the session timeout, but at least 1 second.
    /// </summary>
    /// <remarks>After this time the health check sends a request of its own, which costs the ensemble one transaction.</remarks>
    public TimeSpan? QuorumConfirmationAge { get; set; }

    /// <summary>
    /// Gets or sets the maximum size of a response, in bytes. A larger response closes the connection. The default is 64 MiB.
    /// </summary>
    public int MaxReplySize { get; set; } = 64 * 1024 * 1024;

    /// <summary>Gets or sets the maximum size of a request, in bytes, including its path and data. The default is 1,048,575.</summary>
    /// <remarks>
    /// A larger request fails without being sent. A server closes a connection that exceeds its <c>jute.maxbuffer</c>, which would also
    /// affect all other calls in flight. Increase this value if you increase <c>jute.maxbuffer</c> on the servers.
    /// </remarks>
    public int MaxRequestSize { get; set; } = Protocol.JuteReader.DefaultMaxBuffer;

    /// <summary>Gets or sets a value indicating whether host startup waits until the first connection is established.</summary>
    public bool WaitForConnectionAtStart { get; set; }

    /// <summary>
    /// Gets or sets a value indicating whether the client may read from a server that has lost its quorum. Writes to that server fail with
    /// <see cref="Protocol.ErrorCode.NotReadOnly"/>.
    /// </summary>
    /// <remarks>
    /// A read-only session belongs to a single connection. Its state is <see cref="SessionState.ConnectedReadOnly"/>, and it ends as soon
    /// as the client finds a server with a quorum. The client switches from a regular session to a read-only one only after the regular
    /// session is lost. When a quorum is available again, the client closes the lost session, which deletes its ephemeral znodes, before it
    /// creates a new one. Reads can return stale data. Just after the server starts, they can also return changes that are later rolled
    /// back.
    /// </remarks>
    public bool AllowReadOnly { get; set; }

    /// <summary>
    /// Gets or sets a value indicating whether the client tries servers on the local machine first. Use it for clients that run on the same
    /// machines as the servers. By default, servers are tried in random order.
    /// </summary>
    public bool PreferLocalServer { get; set; }

    /// <summary>
    /// Gets or sets a value indicating whether the client, once connected, takes its server list from the ensemble configuration. You can
    /// then add and remove servers without changing the connection string.
    /// </summary>
    /// <remarks>
    /// The addresses in the configuration must be reachable from this client. With TLS, the client uses the members' TLS addresses. If a
    /// member lists no suitable address, the client logs a warning and keeps its server list.
    /// </remarks>
    public bool FollowEnsemble { get; set; }

    /// <summary>
    /// Gets or sets the ACL for znodes that are created without one, including parents and the znodes of recipes. To choose an ACL by path,
    /// use <c>ConfigureAccess</c> on the builder or <see cref="CoordinationClientServices.ChooseAccess"/>.
    /// </summary>
    public DefaultAccess DefaultAccess { get; set; }

    /// <summary>
    /// Gets or sets the path under which applications with different chroots register and discover each other's services, for example
    /// <c>/apps/:services</c>. It ignores the chroot. The default, <see langword="null"/>, keeps discovery inside the chroot.
    /// </summary>
    /// <remarks>It is used in addition to <c>/services</c>, by registrations and directories that do not set their own base path.</remarks>
    public string? SharedServicesPath { get; set => field = value is "" ? null : value; }

    /// <summary>
    /// Gets or sets a local directory in which the client records its session. After a crash, the next client that starts with this
    /// directory ends that session, which releases its locks at once. The default, <see langword="null"/>, lets the session expire.
    /// </summary>
    /// <remarks>
    /// Instances can share the directory: the session of a running or paused process is never ended. Child processes and requests in flight
    /// can outlive a lock holder, so protect their writes with the fencing token. If the directory is unusable, the client logs a warning.
    /// </remarks>
    public string? RecoveryDirectory { get; set => field = string.IsNullOrWhiteSpace(value) ? null : value.Trim(); }

    /// <summary>
    /// Gets or sets a directory in which each source from <c>AddConfiguration</c> keeps its last valid values, so that the application can
    /// start during an outage. The default, <see langword="null"/>, keeps no files.
    /// </summary>
    /// <remarks>Use a private, persistent directory, because the files contain secrets. Instances can share it. It is created if necessary.</remarks>
    public string? FallbackDirectory { get; set => field = string.IsNullOrWhiteSpace(value) ? null : value.Trim(); }

    /// <summary>Gets or sets the TLS options, including the client certificate.</summary>
    public TlsOptions Tls { get; set => field = value ?? new(); } = new();

    /// <summary>Gets or sets the options for SASL authentication with DIGEST-MD5 or Kerberos.</summary>
    public SaslOptions Sasl { get; set => field = value ?? new(); } = new();

    /// <summary>Gets or sets a value indicating whether tracing is disabled for this client and the recipes registered with it.</summary>
    public bool DisableTracing { get; set; }

    /// <summary>Gets or sets a value indicating whether metrics are disabled for this client and the recipes registered with it.</summary>
    public bool DisableMetrics { get; set; }

    /// <summary>Gets the credentials that the client sends on every connection before any other request.</summary>
    public IList<CoordinationCredential> Credentials { get; } = [];

    /// <summary>Whether an embedded server has replaced a configured connection string.</summary>
    internal bool WasRedirected { get; set; }

    /// <summary>The settings directory that the configuration names, or null.</summary>
    internal SettingsDirectory? Folder { get; set; }

    /// <summary>Whether servers are tried in the order of the connection string.</summary>
    internal bool KeepsServerOrder { get; set; }

    /// <summary>Returns a copy, so that later changes to the options do not affect a running client.</summary>
    internal CoordinationOptions Clone()
    {
        var copy = new CoordinationOptions
        {
            ConnectionString = ConnectionString,
            AllowUnusualChroot = AllowUnusualChroot,
            SessionTimeout = SessionTimeout,
            ConnectTimeout = ConnectTimeout,
            OperationTimeout = OperationTimeout,
            MaxSendAttempts = MaxSendAttempts,
            LostSafetyMargin = LostSafetyMargin,
            QuorumConfirmationAge = QuorumConfirmationAge,
            MaxReplySize = MaxReplySize,
            MaxRequestSize = MaxRequestSize,
            WaitForConnectionAtStart = WaitForConnectionAtStart,
            AllowReadOnly = AllowReadOnly,
            PreferLocalServer = PreferLocalServer,
            KeepsServerOrder = KeepsServerOrder,
            FollowEnsemble = FollowEnsemble,
            DefaultAccess = DefaultAccess,
            SharedServicesPath = SharedServicesPath,
            RecoveryDirectory = RecoveryDirectory,
            FallbackDirectory = FallbackDirectory,
            Tls = Tls.Clone(),
            Sasl = Sasl.Clone(),
            DisableTracing = DisableTracing,
            DisableMetrics = DisableMetrics,
        };
        foreach (CoordinationCredential credential in Credentials)
            copy.Credentials.Add(credential);
        return copy;
    }
}
