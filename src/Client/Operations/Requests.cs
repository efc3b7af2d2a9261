using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>Builds the request for each operation and sets its <see cref="DisconnectRule"/>.</summary>
internal static class Requests
{
    public static AwaitedRequest<Reply<Create2Response>> Create(
        string serverPath, byte[] data, CreateOptions options, IReadOnlyList<Acl> acl, ZnodePath path, SiblingsCall? siblings = null)
    {
        if (options.TimeToLive is { } ttl)
        {
            var request = new CreateTtlRequest(serverPath, data, acl, ModeOf(options), (long)ttl.TotalMilliseconds);
            return new CreateCall<CreateTtlRequest>(OpCode.CreateTtl, request, path, siblings);
        }

        OpCode type = options.Kind == CreateKind.Container ? OpCode.CreateContainer : OpCode.Create2;
        return new CreateCall<CreateRequest>(type, new(serverPath, data, acl, ModeOf(options)), path, siblings);
    }

    public static CreateMode ModeOf(CreateOptions options) => (options.Kind, options.TimeToLive) switch
    {
        (CreateKind.Persistent, null) => CreateMode.Persistent,
        (CreateKind.PersistentSequential, null) => CreateMode.PersistentSequential,
        (CreateKind.Ephemeral, null) => CreateMode.Ephemeral,
        (CreateKind.EphemeralSequential, null) => CreateMode.EphemeralSequential,
        (CreateKind.Container, null) => CreateMode.Container,
        (CreateKind.Persistent, _) => CreateMode.PersistentWithTtl,
        (CreateKind.PersistentSequential, _) => CreateMode.PersistentSequentialWithTtl,
        _ => throw new ArgumentException(
            OneLine($"TimeToLive requires a persistent kind of znode, but Kind is {options.Kind}."), nameof(options)),
    };

    /// <summary>
    /// Builds a delete. It can be resent after a lost connection only if it has a version and <paramref name="once"/> is false.
    /// </summary>
    public static VersionedWrite<DeleteRequest, EmptyRecord> Delete(string serverPath, int? version, ZnodePath path, bool once = false) =>
        new(OpCode.Delete, new(serverPath, version ?? -1), path, serverPath, once ? -1 : version ?? -1);

    public static VersionedWrite<SetDataRequest, SetDataResponse> Set(string serverPath, byte[] data, int? version, ZnodePath path) =>
        new(OpCode.SetData, new(serverPath, data, version ?? -1), path, serverPath, version ?? -1);

    public static VersionedWrite<SetAclRequest, SetAclResponse> SetAcl(string serverPath, IReadOnlyList<Acl> acl, int? version, ZnodePath path) =>
        new(OpCode.SetAcl, new(serverPath, acl, version ?? -1), path, serverPath, version ?? -1);

    public static Call<ExistsRequest, ExistsResponse> Exists(string serverPath, ZnodePath path) =>
        new(OpCode.Exists, DisconnectRule.Resend, new(serverPath, Watch: false), path);

    public static Call<GetDataRequest, GetDataResponse> Get(string serverPath, ZnodePath path) =>
        new(OpCode.GetData, DisconnectRule.Resend, new(serverPath, Watch: false), path);

    public static Call<GetChildren2Request, Listing> Children(string serverPath, ZnodePath path) =>
        new(OpCode.GetChildren2, DisconnectRule.Resend, new(serverPath, Watch: false), path);

    public static Call<GetAllChildrenNumberRequest, GetAllChildrenNumberResponse> CountDescendants(string serverPath, ZnodePath path) =>
        new(OpCode.GetAllChildrenNumber, DisconnectRule.Resend, new(serverPath), path);

    public static Call<GetEphemeralsRequest, GetEphemeralsResponse> Ephemerals(string serverPrefix, ZnodePath path) =>
        new(OpCode.GetEphemerals, DisconnectRule.Resend, new(serverPrefix), path);

    public static Call<EmptyRecord, WhoAmIResponse> WhoAmI() => new(OpCode.WhoAmI, DisconnectRule.Resend, default, null);

    public static Call<MultiRequest, MultiResponse> MultiRead(MultiRequest request) =>
        new(OpCode.MultiRead, DisconnectRule.Resend, request, null);

    public static Call<GetAclRequest, GetAclResponse> GetAcl(string serverPath, ZnodePath path) =>
        new(OpCode.GetAcl, DisconnectRule.Resend, new(serverPath), path);

    public static Call<SyncRequest, SyncResponse> Sync(string serverPath, ZnodePath path) =>
        new(OpCode.Sync, DisconnectRule.Resend, new(serverPath), path);

    // A configuration's version is a zxid and never repeats, so a resend needs no check.
    public static Call<ReconfigRequest, GetDataResponse> Reconfigure(ReconfigRequest request, ZnodePath path) =>
        new(OpCode.Reconfig, request.ExpectedConfigId == -1 ? DisconnectRule.OutcomeUnknown : DisconnectRule.Resend, request, path);
}
