using System.Globalization;
using Coordination.Client;
using Coordination.Protocol;
using Orleans;
using Orleans.Runtime;
using ErrorCode = Coordination.Protocol.ErrorCode;

namespace Coordination.OrleansClustering;

/// <summary>The membership table of a silo, in the layout of <see cref="ClusterZnodes"/>. All znodes are persistent.</summary>
internal sealed class ZnodeMembershipTable(ICoordinationClient client, string ownClusterId) : IMembershipTable
{
    private const int MaxAttempts = 3;

    private static readonly CreateOptions WithParents = new() { CreateParents = true };

    private readonly ClusterZnodes _znodes = new(client, ownClusterId);

    public async Task InitializeMembershipTableAsync(bool tryInitTableVersion, CancellationToken cancellationToken = default)
    {
        try
        {
            await ResendAsync(() => client.CreateAsync(_znodes.Table, options: WithParents, cancellationToken: cancellationToken));
        }
        catch (ZnodeExistsException)
        {
            // Another silo or an earlier attempt created the table.
        }
    }

    public async Task<MembershipTableData> ReadAllAsync(CancellationToken cancellationToken = default) =>
        ToData(await _znodes.ReadAllAsync(cancellationToken) ?? throw TableMissing());

    public async Task<MembershipTableData> ReadRowAsync(SiloAddress key, CancellationToken cancellationToken = default) =>
        ToData(await _znodes.ReadRowAsync(key, cancellationToken) ?? throw TableMissing());

    public async Task<bool> InsertRowAsync(MembershipEntry entry, TableVersion tableVersion, CancellationToken cancellationToken = default)
    {
        ZnodePath row = _znodes.RowOf(entry.SiloAddress);
        byte[] data = MembershipJson.Write(entry);
        byte[] heartbeat = MembershipJson.Write(entry.IAmAliveTime);
        return await CommitAsync(
            tableVersion,
            entry.SiloAddress,
            data,
            transaction => transaction.Create(row, data).Create(ClusterZnodes.HeartbeatOf(row), heartbeat),
            cancellationToken);
    }

    public async Task<bool> UpdateRowAsync(
        MembershipEntry entry, string etag, TableVersion tableVersion, CancellationToken cancellationToken = default)
    {
        if (!TryParseEtag(etag, out int rowVersion))
            return false;

        ZnodePath row = _znodes.RowOf(entry.SiloAddress);
        byte[] data = MembershipJson.Write(entry);

        // A silo that updates another silo's row passes the heartbeat time that it read earlier. Never overwrite a newer time.
        ZnodePath heartbeat = ClusterZnodes.HeartbeatOf(row);
        Znode? stored = await client.TryGetAsync(heartbeat, cancellationToken);
        while (stored is not null && MembershipJson.ReadHeartbeat(stored) < entry.IAmAliveTime)
        {
            int version = stored.Stat.Version;
            if (await CommitRowAsync(transaction => transaction.Set(heartbeat, MembershipJson.Write(entry.IAmAliveTime), version)))
                return true;

            // If the conflict was with a concurrent heartbeat, retry. A heartbeat changes no etag, so it must not make the update fail.
            stored = await client.TryGetAsync(heartbeat, cancellationToken);
            if (stored?.Stat.Version == version)
                return false;
        }

        return await CommitRowAsync(static transaction => transaction);

        Task<bool> CommitRowAsync(Func<IZnodeTransaction, IZnodeTransaction> addHeartbeat) => CommitAsync(
            tableVersion, entry.SiloAddress, data, transaction => addHeartbeat(transaction.Set(row, data, rowVersion)), cancellationToken);
    }

    public async Task UpdateIAmAliveAsync(MembershipEntry entry, CancellationToken cancellationToken = default)
    {
        ZnodePath heartbeat = ClusterZnodes.HeartbeatOf(_znodes.RowOf(entry.SiloAddress));
        byte[] data = MembershipJson.Write(entry.IAmAliveTime);
        try
        {
            await ResendAsync(() => client.SetAsync(heartbeat, data, cancellationToken: cancellationToken));
        }
        catch (ZnodeNotFoundException)
        {
            // The silo was declared dead and its row was removed. A heartbeat must not recreate the row.
        }
    }

    public async Task CleanupDefunctSiloEntriesAsync(DateTimeOffset beforeDate, CancellationToken cancellationToken = default)
    {
        TableSnapshot? table = await _znodes.ReadAllAsync(cancellationToken);
        foreach (StoredRow stored in table?.Rows ?? [])
        {
            if (!IsDefunct(stored.ToEntry(), beforeDate.UtcDateTime))
                continue;

            // A conflict means that another silo removed the row, or that the row changed and its silo may no longer be defunct.
            TransactionOutcome outcome = await ResendAsync(() =>
            {
                IZnodeTransaction transaction = client.BeginTransaction();
                if (stored.Heartbeat is { } heartbeat)
                    transaction.Delete(heartbeat.Path, heartbeat.Stat.Version);
                return transaction.Delete(stored.Row.Path, stored.Row.Stat.Version).TryCommitAsync(cancellationToken);
            });
            ThrowUnlessCommittedOrConflict(outcome);
        }
    }

    public async Task DeleteMembershipTableEntriesAsync(string clusterId, CancellationToken cancellationToken = default)
    {
        var cluster = new ClusterZnodes(client, clusterId);
        await client.SyncAsync(cluster.Table, cancellationToken);
        if (await cluster.ListAsync(cancellationToken) is not { } listed)
            return;

        foreach (ZnodePath path in listed.Rows.SelectMany(static row => new[] { ClusterZnodes.HeartbeatOf(row), row }))
            await ResendAsync(() => client.DeleteAsync(path, cancellationToken: cancellationToken));

        try
        {
            await ResendAsync(() => client.DeleteAsync(cluster.Table, cancellationToken: cancellationToken));
        }
        catch (ZnodeNotEmptyException)
        {
            // Keep the table's znode. Its remaining children belong to a silo that has just joined, or to another application.
        }
    }

    Task IMembershipTable.InitializeMembershipTable(bool tryInitTableVersion) =>
        InitializeMembershipTableAsync(tryInitTableVersion, CancellationToken.None);

    Task<MembershipTableData> IMembershipTable.ReadAll() => ReadAllAsync(CancellationToken.None);

    Task<MembershipTableData> IMembershipTable.ReadRow(SiloAddress key) => ReadRowAsync(key, CancellationToken.None);

    Task<bool> IMembershipTable.InsertRow(MembershipEntry entry, TableVersion tableVersion) =>
        InsertRowAsync(entry, tableVersion, CancellationToken.None);

    Task<bool> IMembershipTable.UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion) =>
        UpdateRowAsync(entry, etag, tableVersion, CancellationToken.None);

    Task IMembershipTable.UpdateIAmAlive(MembershipEntry entry) => UpdateIAmAliveAsync(entry, CancellationToken.None);

    Task IMembershipTable.CleanupDefunctSiloEntries(DateTimeOffset beforeDate) =>
        CleanupDefunctSiloEntriesAsync(beforeDate, CancellationToken.None);

    Task IMembershipTable.DeleteMembershipTableEntries(string clusterId) =>
        DeleteMembershipTableEntriesAsync(clusterId, CancellationToken.None);

    private static bool IsDefunct(MembershipEntry entry, DateTime cutoff) =>
        entry.Status == SiloStatus.Dead
        && entry.StartTime < cutoff
        && entry.IAmAliveTime < cutoff
        && (entry.SuspectTimes ?? []).TrueForAll(vote => vote.Item2 < cutoff);

    private static MembershipTableData ToData(TableSnapshot table) => new(
        [.. table.Rows.Select(static stored => Tuple.Create(stored.ToEntry(), ToEtag(stored.Row.Stat)))],
        new TableVersion(table.Stat.Version, ToEtag(table.Stat)));

    private static string ToEtag(ZnodeStat stat) => stat.Version.ToString(CultureInfo.InvariantCulture);

    /// <summary>Parses an etag as a znode version. A sign is rejected, because the version -1 would match any version.</summary>
    private static bool TryParseEtag(string? etag, out int version) =>
        int.TryParse(etag, NumberStyles.None, CultureInfo.InvariantCulture, out version);

    /// <summary>Runs a write that is safe to repeat, and repeats it if its reply is lost.</summary>
    private static async Task<T> ResendAsync<T>(Func<ValueTask<T>> write)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return await write();
            }
            catch (OutcomeUnknownException) when (attempt < MaxAttempts)
            {
                // The next attempt waits for the new connection.
            }
        }
    }

    /// <summary>Changes one row and increments the table version. The version check lets at most one attempt take effect.</summary>
    private async Task<bool> CommitAsync(
        TableVersion tableVersion,
        SiloAddress silo,
        byte[] data,
        Func<IZnodeTransaction, IZnodeTransaction> changeRow,
        CancellationToken cancellationToken)
    {
        if (!TryParseEtag(tableVersion.VersionEtag, out int expected))
            return false;

        int attempts = 0;
        TransactionOutcome outcome = await ResendAsync(() =>
        {
            attempts++;
            return changeRow(client.BeginTransaction().Set(_znodes.Table, default, expected)).TryCommitAsync(cancellationToken);
        });
        ThrowUnlessCommittedOrConflict(outcome);
        if (outcome is { Error: ErrorCode.NoNode, FailedIndex: 0 })
            throw TableMissing();
        if (outcome.Committed || attempts == 1)
            return outcome.Committed;

        // An earlier attempt of this call may have committed and caused the conflict. Check whether the write that produced the next table
        // version was this call's.
        TableSnapshot table = await _znodes.ReadRowAsync(silo, cancellationToken) ?? throw TableMissing();
        if (table.Stat.Version > expected + 1)
        {
            throw new OutcomeUnknownException(
                $"The reply to a write of {_znodes.RowOf(silo)} was lost, and the table has changed since. Read the table again.",
                _znodes.RowOf(silo));
        }

        return table.Stat.Version == expected + 1
            && table.Rows is [{ Row: var row }]
            && row.Stat.Mzxid == table.Stat.Mzxid
            && row.Data.Span.SequenceEqual(data);
    }

    /// <summary>
    /// Throws for any failure other than a conflict, such as a denied permission. If such a failure were reported as a conflict, Orleans
    /// would retry silently and hide it.
    /// </summary>
    private void ThrowUnlessCommittedOrConflict(TransactionOutcome outcome)
    {
        if (outcome.Committed || outcome.Error is ErrorCode.BadVersion or ErrorCode.NodeExists or ErrorCode.NoNode)
            return;

        throw outcome.Error == ErrorCode.NoAuth
            ? new AccessDeniedException(_znodes.Table)
            : new CoordinationException(
                outcome.Error, $"The server rejected a write to the membership table {_znodes.Table}: {outcome.Error}.", _znodes.Table);
    }

    private OrleansException TableMissing() => new(OneLine(
        $"The membership table {_znodes.Table} does not exist. It was deleted, or the servers lost their data. Restart all silos."));
}
