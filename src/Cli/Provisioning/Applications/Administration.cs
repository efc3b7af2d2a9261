using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Applications;

/// <summary>
/// The superuser's exclusive turn to change applications, people and certificates. Without it, a person and an application that are added
/// at the same time could miss each other, and two applications could claim one service.
/// </summary>
internal sealed class Administration : IAsyncDisposable
{
    private static readonly ZnodePath LockPath = new("/zookeeper/administration");

    private readonly long _session;
    private IReadOnlyList<Acl> _caller = [];

    private Administration(CoordinationClient client, Output output, Znode held) =>
        (Client, Acls, Output, _session) = (client, new(client), output, held.Stat.EphemeralOwner);

    /// <summary>A client without a chroot.</summary>
    public CoordinationClient Client { get; }

    public AclEditor Acls { get; }

    public Output Output { get; }

    /// <summary>The ACL entries that give the administrator all permissions.</summary>
    public IReadOnlyList<Acl> Own => [.. _caller.Where(entry => !IsOnlyForTransport(Identity.Of(entry)))];

    public Roster Roster { get; private set; } = new([], [], []);

    /// <summary>The ACL of a znode that only the administrator changes, and that people read.</summary>
    public IReadOnlyList<Acl> RecordAcl => [.. Own, .. Roster.GrantPeople(Permissions.Read)];

    public static async Task<Administration> BeginAsync(Invocation call, CancellationToken cancellationToken)
    {
        CoordinationClient client = await call.Connection.ConnectWithoutChrootAsync(cancellationToken);
        if (!await IsSuperuserAsync(client, cancellationToken))
            throw new CliException(
                ExitCodes.AccessDenied, "This command needs the superuser. Pass --context with the context.json of 'coordination init'.");

        var administration = new Administration(client, call.Output, await LockAsync(call, client, cancellationToken));
        try
        {
            administration._caller = (await client.GetAclAsync(LockPath, cancellationToken)).Entries;
            administration.Roster = await Roster.ReadAsync(client, cancellationToken);
            return administration;
        }
        catch
        {
            await administration.DisposeAsync();
            throw;
        }
    }

    public static async Task<bool> IsSuperuserAsync(ICoordinationClient client, CancellationToken cancellationToken) =>
        (await client.WhoAmIAsync(cancellationToken)).Any(static identity => identity.Scheme == "super");

    public bool IsOwn(string identity) => _caller.Any(entry => Identity.Of(entry) == identity);

    /// <summary>Throws if the identity belongs to the administrator, a member or the application of <c>init</c>.</summary>
    public void RequireOrdinary(string identity)
    {
        if (IsOwn(identity) || Identity.IsMember(identity) || identity is Identity.Administrator or Identity.InitialApplication)
            throw new CliException(ExitCodes.Conflict, $"{Identity.Describe(identity)} is reserved, because it has other rights in the ensemble.");
    }

    public async Task SaveAsync(Roster roster, CancellationToken cancellationToken)
    {
        IZnodeTransaction change = Client.BeginTransaction().Set(ApplicationRegistry.RegistryPath, roster.ToData());
        if (!roster.Confined.SequenceEqual(Roster.Confined))
            change.Set(Roster.ConfinedPath, roster.ToConfinedData());
        await CommitAsync(change, cancellationToken);
        Roster = roster;
    }

    public static async Task CommitAsync(IZnodeTransaction change, CancellationToken cancellationToken)
    {
        if (await change.TryCommitAsync(cancellationToken) is not { Committed: false, Error: var error })
            return;

        string advice = error == ErrorCode.InvalidAcl ? "Check that the servers support the identity's scheme." : "Run the command again.";
        throw new CliException(CliException.CodeOf(error), $"The server rejected the change ({error}). {advice}");
    }

    public async ValueTask DisposeAsync()
    {
        try
        {
            if (Client.Session.Id == _session)
                await Client.DeleteAsync(LockPath, cancellationToken: CancellationToken.None);
        }
        catch (CoordinationException)
        {
            // The znode ends with the session.
        }
    }

    /// <summary>A superuser who logs in needs some certificate to connect. That certificate alone must not get the administrator's access.</summary>
    private bool IsOnlyForTransport(string identity)
    {
        bool hasLogin = _caller.Any(static entry => !Identity.IsCertificate(Identity.Of(entry)));
        return hasLogin && Identity.IsCertificate(identity) && identity != Identity.Administrator;
    }

    private static async Task<Znode> LockAsync(Invocation call, CoordinationClient client, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                return await client.CreateAsync(LockPath, default, new() { Kind = CreateKind.Ephemeral, Acl = Acl.Creator }, cancellationToken);
            }
            catch (ZnodeExistsException)
            {
                // In the shell, an interrupted command may have left the znode to this session.
                if (await client.TryGetAsync(LockPath, cancellationToken) is { } held && held.Stat.EphemeralOwner == client.Session.Id)
                    return held;
                call.Output.Note("Waiting for another 'app' or 'cert' command to finish, or for its session to expire.");
                await client.WaitUntilDeletedAsync(LockPath, cancellationToken);
            }
        }
    }
}
