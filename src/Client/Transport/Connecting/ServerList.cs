namespace Coordination.Client;

internal readonly record struct ServerAddress(string Host, int Port)
{
    /// <inheritdoc/>
    public override string ToString() => Host.Contains(':', StringComparison.Ordinal) ? Invariant($"[{Host}]:{Port}") : Invariant($"{Host}:{Port}");
}

/// <summary>
/// The chroot, and the servers in round-robin order. The order is shuffled once, so that clients that start together spread over the
/// servers.
/// </summary>
internal sealed class ServerList
{
    private readonly bool _localFirst;
    private ServerAddress[] _servers;
    private int _next;

    private ServerList(ServerAddress[] servers, string chroot, bool localFirst)
    {
        _localFirst = localFirst;
        _servers = InOrder(servers);
        Chroot = chroot;
    }

    /// <summary>The prefix of every server path, or an empty string.</summary>
    public string Chroot { get; }

    public int Count => _servers.Length;

    public IReadOnlyList<ServerAddress> Servers => _servers;

    /// <summary>Parses a connection string. Without a random source, the servers keep their order.</summary>
    /// <exception cref="FormatException">The connection string is not valid.</exception>
    public static ServerList Parse(string connectionString, Random? random = null, bool localFirst = false, bool allowUnusualChroot = false)
    {
        ArgumentNullException.ThrowIfNull(connectionString);
        (ServerAddress[] servers, string chroot) = ConnectionStringParser.Parse(connectionString, allowUnusualChroot);
        random?.Shuffle(servers);
        return new(servers, chroot, localFirst);
    }

    /// <summary>Replaces the server list. The new list must not be empty. An open connection is not affected.</summary>
    public void Replace(ServerAddress[] servers, Random random)
    {
        if (servers.ToHashSet().SetEquals(_servers))
            return;

        random.Shuffle(servers);
        _servers = InOrder(servers);
        _next = 0;
    }

    /// <summary>Starts a pass over the servers. If local servers are preferred, it starts with them.</summary>
    public void BeginSearch()
    {
        if (_localFirst)
            _next = 0;
    }

    public ServerAddress Next()
    {
        ServerAddress server = _servers[_next];
        _next = (_next + 1) % _servers.Length;
        return server;
    }

    private ServerAddress[] InOrder(ServerAddress[] servers) =>
        _localFirst ? [.. servers.OrderBy(static server => LocalHosts.Has(server.Host) ? 0 : 1)] : servers;
}
