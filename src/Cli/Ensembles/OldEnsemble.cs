using System.Net;
using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Storage;
using Coordination.Server.Tree;

namespace Coordination.Cli.Ensembles;

/// <summary>
/// Looks for signs that the old ensemble is still running, because two ensembles would grant the same lock twice. The check is not
/// conclusive: a running server may be unreachable from this machine.
/// </summary>
internal static class OldEnsemble
{
    private const int DefaultClientPort = 2181;
    private const string Advice =
        "Stop every server of the old ensemble first. If the restored copy will have other clients, as in a test system, pass "
        + "--skip-running-check. Nothing was changed.";

    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Throws if a server holds the directory's lock. The directory is not changed.</summary>
    public static void RequireUnlocked(StorageOptions storage)
    {
        string path = Path.Combine(storage.DataDirectory, DataDirectoryLock.FileName);
        if (!File.Exists(path))
            return;

        try
        {
            File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.None).Dispose();
        }
        catch (IOException e)
        {
            throw new CliException(ExitCodes.DirectoryLocked, $"A server is running on {storage.DataDirectory}. {Advice}", e);
        }
    }

    /// <summary>Throws if any server in the backup's member list or in the connection settings accepts a TCP connection.</summary>
    /// <returns>The addresses that were unreachable.</returns>
    public static async Task<string[]> RequireUnreachableAsync(Invocation call, DataTree tree, CancellationToken cancellationToken)
    {
        // Probe the election ports, which are open in every server state. Skip the tool's default server, which may be unrelated.
        IEnumerable<QuorumAddress> members = ReconfigOperation.ReadFromTree(tree)?.Members.SelectMany(static member => member.Addresses) ?? [];
        DnsEndPoint[] addresses =
        [
            .. members.Where(static address => address.ElectionPort > 0).Select(static address => new DnsEndPoint(address.Host, address.ElectionPort)),
            .. ServersOf((await call.Connection.GetSettingsAsync(cancellationToken)).Server ?? ""),
        ];

        using ProgressLine progress = call.Output.Progress("Checking that the old ensemble is stopped");
        bool[] responses = await Task.WhenAll(addresses.Select(address => AcceptsAsync(address, cancellationToken)));
        string[] names = [.. addresses.Select(static address => Invariant($"{address.Host}:{address.Port}"))];
        return responses.Contains(true)
            ? throw new CliException(ExitCodes.Conflict, $"A server is running at {string.Join(", ", names.Where((_, i) => responses[i]))}. {Advice}")
            : names;
    }

    private static IEnumerable<DnsEndPoint> ServersOf(string connectionString) =>
        connectionString.Split('/')[0].Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries).Select(static server =>
            Uri.TryCreate($"zk://{server}", UriKind.Absolute, out Uri? uri) && uri.Host.Length > 0
                ? new DnsEndPoint(uri.IdnHost, uri.Port > 0 ? uri.Port : DefaultClientPort)
                : throw CliException.Usage($"'{server}' is not a server address. Write it as HOST:PORT."));

    public static async Task<bool> AcceptsAsync(DnsEndPoint address, CancellationToken cancellationToken)
    {
        // A member list may contain a wildcard address such as 0.0.0.0. That address does not identify a host, so do not probe it.
        if (IPAddress.TryParse(address.Host, out IPAddress? literal) && (literal.Equals(IPAddress.Any) || literal.Equals(IPAddress.IPv6Any)))
            return false;

        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(ProbeTimeout);
        using Socket socket = new(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(address, timeout.Token);
            return true;
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException && !cancellationToken.IsCancellationRequested)
        {
            return false;
        }
    }
}
