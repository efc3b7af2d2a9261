namespace Coordination.Server.Configuration;

/// <summary>Apache ZooKeeper keys that have no effect. Each causes a warning that says what the server does instead.</summary>
internal static class IgnoredSettings
{
    private const string Observers = "an observer always looks for its leader without delay";
    private const string ObserverLog = "an observer always writes a log and snapshots, so it needs less data after a restart";
    private const string Links = "sending to another member never blocks; unsent data is buffered up to a limit";
    private const string Delays = "packets between members are never delayed";
    private const string Snapshots = "snapshots for learners are sent one at a time, in chunks";
    private const string Histories = "transactions for learners are read ahead in the background, with bounded memory";
    private const string Inside = "it tunes internals of Apache ZooKeeper that this server does not have";
    private const string Threads = "this server has no such thread pools; one event loop serves all connections";
    private const string Watches = "there is only one watch table implementation, and it removes watches immediately";
    private const string Client = "it applies only to the Apache ZooKeeper client";
    private const string Jvm = "the server does not run on a JVM";
    private const string JvmTls = "it is a JVM option; the ssl.* settings and the operating system decide how TLS works";
    private const string Names = "reverse DNS lookups are never used, because the owner of an address controls the answer (CVE-2026-24281)";
    private const string Login = "the server verifies Kerberos tickets with its key table and never logs in to the KDC";
    private const string NotInApache = "Apache ZooKeeper does not read it either";
    private const string Tests = "it is only for Apache ZooKeeper's own tests";
    private const string Batches =
        "writes that arrive during one fsync form the next batch; only a contended lock can delay a write, by about 2 ms";

    private const string Throttler = "a request is read only when it can be processed, so it never goes stale in a queue";

    // Marks both values of a Boolean setting as harmless, so that neither causes a warning.
    private const string Either = "true,yes,false,no";

    /// <summary>The ignored keys. The first entry whose pattern matches a key applies.</summary>
    public static IReadOnlyList<UnsupportedSetting> Table { get; } =
    [
        new("syncEnabled", ObserverLog, "true,yes"),
        new("observer.syncEnabled", ObserverLog, "true,yes"),
        new("observerMaster.*", "an observer master uses the history that every member keeps: 8 MiB in memory, plus the log files"),
        new("observer.reconnectDelayMs", Observers, "0"),
        new("observer.election.DelayMs", Observers, "0"),
        new("leader.nodelay", Delays, "true,yes"),
        new("follower.nodelay", Delays, "true,yes"),
        new("leaderConnectDelayDuringRetryMs", "a learner retries quickly until its connection time limit expires"),
        new("learner.asyncSending", Links, Either),
        new("learner.closeSocketAsync", Links, Either),
        new("leader.closeSocketAsync", Links, Either),
        new("leader.maxConcurrentSnapSyncs", Snapshots),
        new("maxConcurrentSnapSyncs", Snapshots),
        new("leader.maxConcurrentDiffSyncs", Histories),
        new("maxConcurrentDiffSyncs", Histories),
        new("quorum.cnxn.threads.size", Threads),
        new("commitLogCount", "the in-memory history for learners is limited by size, to 8 MiB"),
        new("multiAddress.*", "a member listens only on its first address, and tries all addresses of the others"),
        new("oraclePath", "there is no quorum oracle, so an ensemble of two needs both members to elect a Coordination leader"),
        new("forward_learner_requests_to_commit_processor_disabled", Inside),
        new("enableEagerACLCheck", "ACLs of a write are checked once, by the leader, and a failed write still uses a transaction"),
        new("messageTracker.*", Inside),
        new("leader.*", Inside),
        new("follower.*", Inside),
        new("learner.*", Inside),
        new("observer.*", Inside),
        new("clientTcpKeepAlive", "a silent session expires, which closes its connection"),
        new("nio.*", Threads),
        new("netty.*", "Netty is not used; coordination.maxUnreadBytes limits clients that do not read"),
        new("advancedFlowControlEnabled", "Netty is not used; the server always stops reading when a limit is reached", Either),
        new("serverCnxnFactory", "the server uses its own transport",
            "org.apache.zookeeper.server.NIOServerCnxnFactory,org.apache.zookeeper.server.NettyServerCnxnFactory"),
        new("commitProcessor.*", Threads),
        new("watchManagerName", Watches),
        new("watcherCleanThreadsNum", Watches),
        new("watcherCleanThreshold", Watches),
        new("watcherCleanIntervalInSeconds", Watches),
        new("maxInProcessingDeadWatchers", Watches),
        new("bitHashCacheSize", Watches),
        new("maxResponseCacheSize", "there is no response cache; responses are written directly to the connection's buffer"),
        new("maxGetChildrenResponseCacheSize", "there is no response cache; responses are written directly to the connection's buffer"),
        new("flushDelay", Batches, "0"),
        new("maxWriteQueuePollTime", Batches, "0"),
        new("maxBatchSize", Batches),
        new("requestThrottleStallTime", Throttler),
        new("request_throttle_stall_time", Throttler),
        new("requestThrottleDropStale", Throttler),
        new("request_throttle_drop_stale", Throttler),
        new("requestStaleLatencyCheck", Throttler),
        new("request_stale_latency_check", Throttler),
        new("requestStaleConnectionCheck", Throttler),
        new("request_stale_connection_check", Throttler),
        new("throttledOpWaitTime", Throttler, "0"),
        new("throttled_op_wait_time", Throttler, "0"),
        new("request_throttler.shutdownTimeout", "accepted requests are always answered before the server stops"),
        new("jute.maxbuffer.extrasize",
            "a transaction is at most twice the maximum request size; existing logs can contain transactions of up to 64 MiB"),
        new("snapshot.compression.method",
            "snapshots are always written uncompressed; existing gzip and Snappy snapshots can be read"),
        new("txnLogSizeLimitInKb", "a new log file starts at each snapshot; use snapSizeLimitInKb to limit its size"),
        new("closeSessionTxn.enabled", "a close-session transaction always lists the znodes that it deletes", "true,yes"),
        new("serializeLastProcessedZxid.enabled", "a snapshot's file name identifies its last transaction"),
        new("intBufferStartingSizeBytes", "buffers grow as needed"),
        new("audit.impl.class", "audit entries go to the logger category Coordination.Server.Audit"),
        new("admin.*", "the AdminServer has no such setting"),
        new("metricsProvider.exportJvmInfo", Jvm, Either),
        new("metricsProvider.*", "it tunes Apache ZooKeeper's metrics provider"),
        new("pathStats.*", "the server has no request path statistics; use the per-namespace metrics"),
        new("ssl.allowReverseDnsLookup", Names),
        new("ssl.quorum.allowReverseDnsLookup", Names),
        new("ssl.sslProvider", "there is only one TLS implementation", "JDK,OPENSSL"),
        new("ssl.quorum.sslProvider", "there is only one TLS implementation", "JDK,OPENSSL"),
        new("ssl.quorum.handshakeDetectionTimeoutMillis", "the first byte of a connection decides whether it uses TLS"),
        new("jdk.tls.rejectClientInitiatedRenegotiation", "clients are never allowed to renegotiate", "true,false"),
        new("jdk.tls.*", JvmTls),
        new("javax.net.ssl.*", JvmTls),
        new("com.sun.security.*", JvmTls),
        new("ocsp.*", JvmTls),
        new("requireClientAuthScheme", $"{NotInApache}; to require SASL, set sessionRequireClientSASLAuth=true"),
        new("X509ZNodeGroupAclProvider.*", NotInApache),
        new("allowSaslFailedClients", "a client that fails SASL authentication is always disconnected"),
        new("jaasLoginRenew", Login),
        new("kerberos.*", Login),
        new("requireKerberosConfig", "the server always checks its key table at startup", Either),
        new("quorum.auth.kerberos.*", "members authenticate to each other only with DIGEST-MD5"),
        new("ensembleAuthName", "it needs the ensemble authentication provider, which is not available"),
        new("IPAuthenticationProvider.usexforwardedfor", "the server always uses the address of the connection"),
        new("testingonly.*", Tests),
        new("test.*", Tests),
        new("jvm.*", Jvm),
        new("jmx.*", Jvm),
        new("fips-mode", "the operating system decides which cryptographic algorithms are allowed"),
        new("client.secure", Client),
        new("clientCnxnSocket", Client),
        new("disableAutoWatchReset", Client),
        new("request.timeout", Client),
        new("server.principal", Client),
        new("server.realm", Client),
        new("sasl.*", Client),
        new("kinit", Client),
    ];
}
