using System.CommandLine;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli.Znodes;

internal sealed class RemoveCommand : CliCommand
{
    private const int MaxRounds = 20;

    private static readonly WalkOptions Everything = new() { AllowUnreadable = true };

    private readonly Argument<string[]> _paths = new("path") { Description = "The znodes to delete.", Arity = ArgumentArity.OneOrMore };
    private readonly Option<bool> _recursive = ZnodeOptions.Flag("--recursive", "Delete all descendants too.", "-r", "-R");
    private readonly Option<bool> _ifExists = ZnodeOptions.Flag("--if-exists", "Succeed if a znode does not exist.");
    private readonly Option<int?> _version = ZnodeOptions.IfVersion();

    public RemoveCommand()
        : base("rm", "Delete a znode or a subtree.", "coordination rm /app/greeting", "coordination rm --recursive --yes /app/old")
    {
        AddAll(_paths, _recursive, _ifExists, _version);
        AddYesOption();
    }

    public override string Remarks => "A recursive delete shows its size and asks first. It deletes in batches, so it is not atomic.";

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        ZnodeOptions.RejectCombination(call, _recursive, _version);
        ZnodePath[] paths = [.. call.Get(_paths).Select(call.ResolvePath).Distinct()];
        ConnectionContext settings = await call.Connection.GetSettingsAsync(cancellationToken);
        foreach (ZnodePath path in paths)
        {
            if (path.IsRoot)
                throw CliException.Usage("The root cannot be deleted. Name the znodes under it that you want to delete.");
            if (settings.IsSystemPath(path) && !settings.ToServerPath(path).StartsWith("/zookeeper/quota/", StringComparison.Ordinal))
                throw CliException.Usage($"{path} belongs to the server and cannot be deleted.");
        }

        CoordinationClient client = await call.ConnectAsync(cancellationToken);
        if (call.Get(_recursive))
            return await DeleteSubtreesAsync(call, client, paths, cancellationToken);

        int deleted = 0;
        foreach (ZnodePath path in paths)
            deleted += await DeleteOneAsync(call, client, path, cancellationToken) ? 1 : 0;
        call.Output.Result(new { Deleted = deleted });
        return ExitCodes.Success;
    }

    private static async Task<List<WalkedZnode>> ListAsync(
        Invocation call, CoordinationClient client, ZnodePath[] roots, bool mayBeMissing, CancellationToken cancellationToken)
    {
        List<WalkedZnode> all = [];
        foreach (ZnodePath root in roots)
        {
            try
            {
                all.AddRange(await SubtreeWalker.ReadAllAsync(client, root, Everything, call.Output, cancellationToken));
            }
            catch (ZnodeNotFoundException) when (mayBeMissing)
            {
                // There is nothing to delete under this root.
            }
        }

        return [.. all.DistinctBy(static znode => znode.Path).OrderByDescending(static znode => znode.Path, SubtreeWalker.TreeOrder)];
    }

    private async Task<bool> DeleteOneAsync(Invocation call, CoordinationClient client, ZnodePath path, CancellationToken cancellationToken)
    {
        try
        {
            bool existed = await client.DeleteAsync(path, call.Get(_version), cancellationToken: cancellationToken);
            return existed || call.Get(_ifExists) ? existed : throw new ZnodeNotFoundException(path);
        }
        catch (ZnodeNotEmptyException e)
        {
            throw new CliException(ExitCodes.Conflict, $"{path} has children. To delete them too, pass --recursive.", e);
        }
    }

    private async Task<int> DeleteSubtreesAsync(
        Invocation call, CoordinationClient client, ZnodePath[] roots, CancellationToken cancellationToken)
    {
        List<WalkedZnode> all = await ListAsync(call, client, roots, call.Get(_ifExists), cancellationToken);

        // An unreadable znode may have children that cannot be listed, so refuse rather than delete only part of the subtree.
        if (all.Find(static znode => !znode.IsReadable) is { } hidden)
            throw new CliException(ExitCodes.AccessDenied, $"Cannot list {hidden.Path}, because its ACL denies access. Nothing was deleted.");

        long bytes = all.Sum(static znode => (long)znode.Stat.DataLength);
        int ephemeral = all.Count(static znode => znode.IsEphemeral);
        string names = ZnodeOptions.Some([.. roots.Select(static root => root.Value)]);
        string inUse = ephemeral > 0 ? Invariant($", {ephemeral:N0} ephemeral and in use") : "";
        if (all.Count > 0)
            await call.ConfirmAsync(
                $"Delete {names}: {Formats.Count(all.Count, "znode")} ({Formats.Bytes(bytes)}{inUse})?", cancellationToken);

        int deleted = await DeleteWithRetriesAsync(call, client, roots, all, cancellationToken);
        call.Output.Result(new { Deleted = deleted, Bytes = bytes }, $"Deleted {Formats.Count(deleted, "znode")} ({Formats.Bytes(bytes)}).");
        return ExitCodes.Success;
    }

    // Other clients can create and delete znodes concurrently, so each attempt lists the remaining znodes again.
    private static async Task<int> DeleteWithRetriesAsync(
        Invocation call, CoordinationClient client, ZnodePath[] roots, List<WalkedZnode> left, CancellationToken cancellationToken)
    {
        int deleted = 0;
        WalkedZnode[] originals = [.. left.IntersectBy(roots, static znode => znode.Path)];
        for (int round = 1; left.Count > 0; round++)
        {
            if (round > MaxRounds)
            {
                throw new CliException(
                    ExitCodes.Conflict, $"Deleted {Formats.Count(deleted, "znode")}, but another client keeps creating more. Stop it and try again.");
            }

            bool isComplete = true;
            using ProgressLine progress = call.Output.Progress("Deleting", left.Count);
            var writer = new BatchWriter(client, progress)
            {
                CanSkip = (_, error) =>
                {
                    isComplete &= error != ErrorCode.NotEmpty;
                    return error is ErrorCode.NoNode or ErrorCode.NotEmpty;
                },
            };
            try
            {
                await writer.WriteAsync([.. left.Select(static znode => new BatchedWrite(WriteKind.Delete, znode.Path))], cancellationToken);
            }
            catch (OutcomeUnknownException)
            {
                isComplete = false;
            }
            catch (Exception e) when (e is CoordinationException or OperationCanceledException)
            {
                call.Output.Note($"Stopped after deleting {Formats.Count(deleted + writer.Applied, "znode")}.");
                throw;
            }

            deleted += writer.Applied;
            progress.Dispose();
            left = isComplete ? [] : await ListAgainAsync(call, client, originals, cancellationToken);
        }

        return deleted;
    }

    /// <summary>Lists what remains under the roots. A root with another czxid was created after its subtree had been deleted, so it stays.</summary>
    private static async Task<List<WalkedZnode>> ListAgainAsync(
        Invocation call, CoordinationClient client, WalkedZnode[] originals, CancellationToken cancellationToken)
    {
        await client.SyncAsync(ZnodePath.Root, cancellationToken);
        List<ZnodePath> remaining = [];
        foreach (WalkedZnode root in originals)
        {
            if ((await client.ExistsAsync(root.Path, cancellationToken))?.Czxid == root.Stat.Czxid)
                remaining.Add(root.Path);
        }

        return await ListAsync(call, client, [.. remaining], mayBeMissing: true, cancellationToken);
    }
}
