using Coordination.Cli.Ensembles;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Backup;
using Coordination.Server.Storage;

namespace Coordination.Cli.Backups;

/// <summary>
/// Builds the data directories of a new ensemble. Every directory receives the same snapshot, so all members start with the same ensemble
/// ID and epoch.
/// </summary>
internal sealed class FullRestore(Invocation call, RestoreSource source, IReadOnlyList<StorageOptions> targets)
{
    public const string PastAccess =
        "Applications and people get the access that they had in the backup. Check 'coordination doctor' and 'coordination cert list', "
        + "and repeat any later change of access.";

    /// <summary>
    /// How long <c>--join</c> accepts the snapshot that a restore wrote. After that, the restored ensemble has probably issued newer
    /// fencing tokens, which members set up from that snapshot could repeat. The snapshot is then treated as an ordinary backup.
    /// </summary>
    private const long JoinMilliseconds = 24 * 60 * 60 * 1000;

    /// <summary>Whether a target directory may already contain data, which is then moved aside.</summary>
    public bool Overwrite { get; init; }

    /// <summary>Whether to refuse the restore if a server of the old ensemble is found to be running.</summary>
    public bool ChecksOldEnsemble { get; init; }

    /// <summary>The value that all fencing tokens issued after the restore must exceed.</summary>
    public long AboveToken { get; init; }

    /// <summary>The minimum time for which the restored ensemble refuses new sessions.</summary>
    public TimeSpan Hold { get; init; }

    private static PhysicalDisk Disk => PhysicalDisk.Instance;

    private static long Now => TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Restores the state at the given point as the initial state of a new ensemble.</summary>
    public async Task RestoreAsync(RestorePoint point, CancellationToken cancellationToken)
    {
        RequireFreeTargets();
        if (ChecksOldEnsemble && source.Storage is { } old)
            OldEnsemble.RequireUnlocked(old);

        // Opening a target finishes an interrupted restore, whose folder of old files can be this one's source.
        foreach (StorageOptions target in targets.Where(static target => new PendingRestore(Disk, target).IsInterrupted))
            Open(target).Dispose();
        List<string> revoked = await ReadLaterRevocationsAsync(point, cancellationToken);
        PastState past = await source.LoadAsync(call, point, cancellationToken);
        if (source.Storage is null && RestoredState.IsFresh(past.State) && IsRecent(past.State))
        {
            throw CliException.Usage(
                $"{source.Path} was written by a restore. To give another member the same data, add --join. To restore again, use the original backup.");
        }

        string[] silent = ChecksOldEnsemble ? await OldEnsemble.RequireUnreachableAsync(call, past.State.Tree, cancellationToken) : [];
        int known = targets.Append(source.Storage).OfType<StorageOptions>().Select(static storage => RestoreTarget.HighestEpoch(Disk, storage))
            .Concat([past.State.LastZxid.Epoch, new Zxid(AboveToken).Epoch]).Max();
        int hold = (int)Math.Clamp(Hold.TotalMilliseconds, past.LongestTimeout, int.MaxValue);
        RecoveredState state = await Blocking.RunAsync(
            call, "Restoring", () => RestoredState.Create(past.State.Tree, RestoreEpoch.Choose(known, Now), hold, Now, revoked), cancellationToken);

        string[] moved = await InstallAsync(state, firstJoined: 1, cancellationToken);
        Warn(state.LastZxid.Epoch, past, silent);
        Report($"Restored the state at {past.Point}", past.Point, state, moved);
    }

    /// <summary>Installs an unchanged copy of the snapshot that an earlier restore wrote for another member.</summary>
    public async Task JoinAsync(CancellationToken cancellationToken)
    {
        RequireFreeTargets();
        RecoveredState state = (await source.LoadAsync(call, default, cancellationToken)).State;
        if (!RestoredState.IsFresh(state))
            throw CliException.Usage($"--join needs the snapshot file that a restore wrote for the first member, and {source.Path} is not one.");
        if (!IsRecent(state))
        {
            throw CliException.Usage(
                $"{source.Path} comes from a restore more than a day ago, so --join could repeat fencing tokens. To add a member to the "
                + "running ensemble, start it without data. To rebuild the ensemble from this file, leave out --join on the first member.");
        }

        if (targets.FirstOrDefault(target => RestoreTarget.HasPassed(Disk, target, state.LastZxid)) is { } newer)
        {
            throw new CliException(
                ExitCodes.Conflict,
                $"{newer.DataDirectory} has been used since that restore, so fencing tokens would go backwards. Restore the original backup again.");
        }

        Report("Copied the restored state", null, state, await InstallAsync(state, firstJoined: 0, cancellationToken));
    }

    private static RestoreTarget Open(StorageOptions target) => new(OwnedDisk.For(Disk, target) ?? (IDisk)Disk, target);

    private static bool IsRecent(RecoveredState state) => Now - RestoredState.TimeOf(state) < JoinMilliseconds;

    /// <summary>Reads the revoked keys from the data that the restore discards: the rest of the source's history, and the targets.</summary>
    private async Task<List<string>> ReadLaterRevocationsAsync(RestorePoint point, CancellationToken cancellationToken)
    {
        List<StorageOptions> discarded = [.. targets.Where(target => target != source.Storage && RestoreTarget.HasData(Disk, target))];
        if (point != default && source.Storage is { } history)
            discarded.Add(history);

        List<string> keys = [];
        foreach (StorageOptions storage in discarded)
        {
            if (await Blocking.RunAsync(call, $"Reading {storage.DataDirectory}", () => TryRead(storage), cancellationToken) is { } found)
                keys.AddRange(found);
            else
                call.Output.Note($"Cannot read the newest state in {storage.DataDirectory}. Repeat any recent certificate revocations.");
        }

        return keys;

        List<string>? TryRead(StorageOptions storage)
        {
            try
            {
                return RevocationList.KeysIn(RetainedHistory.Load(Disk, storage, default, cancellationToken).State.Tree);
            }
            catch (Exception e) when (e is not OperationCanceledException)
            {
                // Damage to this data is often the reason for the restore, so no kind of damage may prevent it.
                return null;
            }
        }
    }

    /// <summary>Returns a warning if a target does not seem to contain all of a member's old data, or else null.</summary>
    private string? WarningFor(StorageOptions target)
    {
        if (!RestoreTarget.HasData(Disk, target))
            return Overwrite ? $"{target.DataDirectory} had no data to replace. Check that it is the member's dataDir." : null;

        return target.DataLogDirectory is null && !RestoreSource.HasLog(target)
            ? $"{target.DataDirectory} had no transaction log. If this member has a dataLogDir, the previous data needs the logs there. "
                + "The server moves them aside when it starts, but Apache ZooKeeper would delete them."
            : null;
    }

    private void RequireFreeTargets()
    {
        if (!Overwrite && targets.FirstOrDefault(static target => RestoreTarget.HasData(Disk, target)) is { } used)
        {
            throw new CliException(
                ExitCodes.Conflict,
                $"{used.DataDirectory} already has data. Choose another directory, or pass --overwrite to move that data aside. Nothing was changed.");
        }
    }

    /// <summary>Installs the state in every target directory, but only after all of them are locked and have a verified snapshot.</summary>
    /// <param name="firstJoined">The index from which targets are marked as copies of the first restored member.</param>
    /// <returns>The folders that old data was moved to.</returns>
    private async Task<string[]> InstallAsync(RecoveredState state, int firstJoined, CancellationToken cancellationToken)
    {
        List<RestoreTarget> locked = [];
        try
        {
            foreach (StorageOptions target in targets)
                locked.Add(Open(target));
            RequireFreeTargets();
            string[] warnings = [.. targets.Select(WarningFor).OfType<string>()];
            await Blocking.RunAsync(call, "Writing", () => Prepare(locked, state, cancellationToken), CancellationToken.None);
            await Task.Delay(RestoreEpoch.WaitBefore(state.LastZxid.Epoch, Now), cancellationToken);
            string[] moved = [.. locked.Select((target, i) => target.Commit(state, isJoined: i >= firstJoined)).OfType<string>()];
            foreach (string warning in warnings)
                call.Output.Warning(warning);
            if (Environment.IsPrivilegedProcess && !OperatingSystem.IsWindows()
                && targets.Any(static target => OwnedDisk.For(Disk, target) is null))
            {
                call.Output.Note("The new files belong to root. If the server runs as another user, give them to that user with chown -R.");
            }

            return moved;
        }
        finally
        {
            locked.ForEach(static target => target.Dispose());
        }
    }

    private static bool Prepare(List<RestoreTarget> locked, RecoveredState state, CancellationToken cancellationToken)
    {
        foreach (RestoreTarget target in locked)
        {
            cancellationToken.ThrowIfCancellationRequested();
            target.Prepare(state);
        }

        return true;
    }

    private void Warn(int epoch, PastState past, string[] silent)
    {
        if (past.State.Tree.Find(ApplicationRegistry.RegistryPath.Value) is not null)
            call.Output.Warning(PastAccess);
        RepeatedJobs.Warn(call, past.State.Tree);
        if (ChecksOldEnsemble)
        {
            call.Output.Note(silent.Length > 0
                ? $"No server answers at {string.Join(", ", silent)}. Keep the old ensemble stopped."
                : "No address of the old ensemble is known. Make sure that it is stopped before you start the new one.");
        }

        if (RestoreEpoch.IsAheadOfClock(epoch, Now) || past.Time?.ToUnixTimeMilliseconds() > Now)
        {
            call.Output.Warning(
                "The new epoch or the restored data is ahead of this machine's clock. Check the clock, and pass --above-token to the next "
                + "restore, because the clock alone may not give it higher fencing tokens.");
        }
    }

    private void Report(string action, RestorePoint? point, RecoveredState state, string[] moved)
    {
        string[] directories = [.. targets.Select(static target => target.DataDirectory)];
        string snapshot = Path.Combine(targets[0].SnapshotFiles, DataFileName.Snapshot(state.LastZxid));
        string identity = RestoredState.IdentityOf(state).ToString("N");
        TimeSpan hold = RestoredState.HoldOf(state);
        call.Output.Result(
            new
            {
                Zxid = point?.Zxid?.ToString(),
                Time = point?.Time is { } time ? Formats.Time(time) : null,
                Znodes = state.Tree.Count,
                NewZxid = state.LastZxid.ToString(),
                state.LastZxid.Epoch,
                Identity = identity,
                HoldSeconds = hold.TotalSeconds,
                Directories = directories,
                Snapshot = snapshot,
                MovedAside = moved,
            },
            [
                $"{action} into {string.Join(", ", directories)}: {Formats.Count(state.Tree.Count, "znode")}, without sessions and ephemeral znodes.",
                Invariant($"The history continues at zxid {state.LastZxid} (epoch {state.LastZxid.Epoch}), as ensemble {identity}."),
                $"After the start, no session opens for {Formats.Duration(hold)} or for maxSessionTimeout, whichever is longer.",
                "Once every client of the old ensemble has stopped, 'coordination end-hold' ends that wait.",
                $"An ensemble's first election needs the member that was restored first{(point is null ? "" : $" ({directories[0]})")}, which must be a voter.",
                .. moved.Select(static folder => $"The previous data is in {folder}."),
                .. point is null || targets.Count > 1
                    ? (string[])[]
                    : [$"For each further member, copy {snapshot} to its machine and run: coordination restore FILE --join --config ZOO_CFG"],
            ]);
    }
}
