using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Client;

/// <summary>
/// The client components that depend on the chroot. With an embedded server, the chroot is unknown until the server starts.
/// </summary>
internal sealed class ClientComponents
{
    private const int MaxParentRounds = 16;

    private readonly ParentCreator _parents;

    public ClientComponents(
        string chroot,
        Func<string, ZnodeOperations> operationsUnder,
        TimeSpan operationTimeout,
        ClientMetrics metrics,
        ILogger log,
        CancellationToken closing)
    {
        Operations = operationsUnder(chroot);
        _parents = new(Operations);
        Sweeper = new(Operations, closing);
        Operations.Parents.StartSweeps = Sweeper.Start;
        Deletes = new(Operations.InBackground(), metrics, log, closing);
        Protected = new(Operations, _parents, Deletes, operationTimeout);
        Reads = new(Operations.InBackground());
        Engine = new(Reads, log);
        RootOperations = chroot.Length == 0 ? Operations : operationsUnder("");
        RootEngine = chroot.Length == 0 ? Engine : new(new WatchedReads(RootOperations.InBackground()), log);
    }

    public ZnodeOperations Operations { get; }

    public ParentSweeper Sweeper { get; }

    public GuaranteedDeletes Deletes { get; }

    public ProtectedCreate Protected { get; }

    public WatchedReads Reads { get; }

    public WatchEngine Engine { get; }

    /// <summary>Operations that ignore the chroot.</summary>
    public ZnodeOperations RootOperations { get; }

    /// <summary>Watches that ignore the chroot.</summary>
    public WatchEngine RootEngine { get; }

    public void CloseStreams(Exception? error = null)
    {
        Engine.Close(error);
        RootEngine.Close(error);
    }

    public async ValueTask<Znode> CreateAsync(ZnodePath path, byte[] data, CreateOptions options, CancellationToken cancellationToken)
    {
        if (Operations.Paths.IsChroot(path))
        {
            // The root always appears to exist, so creating it throws. If the chroot is in fact missing, first create it with the given
            // data and ACL, because callers ignore the exception and expect both to be set.
            await ChrootCreator.EnsureAsync(Operations, data, options, cancellationToken);
            throw new ZnodeExistsException(path);
        }

        for (int round = 1; ; round++)
        {
            SentCreate sent = Operations.SendCreate(path, data, options, isRetry: round > 1, cancellationToken);
            await sent.Listed;
            Reply<Create2Response> reply = await sent.Response;
            await (sent = sent.Relist(cancellationToken)).Listed;
            ZnodeChildren? siblings = sent.Finish(reply).Siblings;
            if (reply.Error == ErrorCode.Ok)
                return new(Operations.Paths.FromServer(reply.Body.Path), data, reply.Body.Stat) { Siblings = siblings };
            if (reply.Error != ErrorCode.NoNode || !Operations.CreatesParentOf(path, options) || round == MaxParentRounds)
                throw ServerErrors.OfCreate(reply.Error, options, path, Operations.CreatesParentOf(path, options));

            // The server can delete a new, empty container before its child is created. The next iteration recreates the container.
            if (!AtomicCreate.Supports(options))
                await _parents.EnsureAsync(path.Parent, options, cancellationToken);
            else if (await AtomicCreate.TryAsync(Operations, path, data, options, cancellationToken) is { } created)
                return created;
        }
    }
}
