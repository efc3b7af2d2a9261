using System.Text;
using Coordination.Cli.Applications;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Znodes;

/// <summary>The difference between an export and the server, found before anything is written.</summary>
internal sealed class ImportPlan
{
    // SetOverhead is the size of a setData request without its path and value. CreateAllowance is how many more bytes a create request
    // needs, for a typical ACL.
    private const int SetOverhead = 20;
    private const int CreateAllowance = 1024;

    /// <summary>The total length allowed for all parent paths, plus an amount that grows with the size of the export.</summary>
    private const int ParentAllowance = 4 * 1024 * 1024;

    private readonly HashSet<ZnodePath> _parents = [];
    private readonly HashSet<ZnodePath> _withParentAcl = [];
    private readonly ConnectionContext _settings;
    private HashSet<ZnodePath> _raised = [];

    private ImportPlan(ConnectionContext settings) => _settings = settings;

    /// <summary>The znodes that do not exist, parents first.</summary>
    public List<ExportedZnode> Missing { get; } = [];

    /// <summary>The existing znodes whose value differs from the export, with their current version.</summary>
    public List<(ExportedZnode Znode, int Version)> Different { get; } = [];

    /// <summary>
    /// The parents' sequence counters that must be raised, so that new sequential znodes get higher numbers than the imported ones. The
    /// limit on raising them is low, because a name that ends in digits may not be a sequential name at all.
    /// </summary>
    public SequenceCounters Counters { get; } = new(maxSteps: 1_000_000);

    public int Unchanged { get; private set; }

    /// <summary>The new parents that get a temporary extra ACL entry, because their exported ACL may forbid creating children.</summary>
    public IEnumerable<ExportedZnode> Widened => Missing.Where(NeedsWiderAcl);

    private bool HasIdentity => (_settings.User ?? _settings.TlsCert) is not null || _settings.Auth is not (null or "digest");

    public static async Task<ImportPlan> CreateAsync(Invocation call, ExportFile export, bool overwrite, CancellationToken cancellationToken)
    {
        var plan = new ImportPlan(await call.Connection.GetSettingsAsync(cancellationToken));
        Dictionary<ZnodePath, ExportedZnode> listed = export.Znodes.ToDictionary(static znode => znode.Path);
        plan.FindParents(export.Znodes);
        foreach (ExportedZnode znode in export.Znodes)
        {
            if (SequenceNumberOf(znode.Path.Name) is { } number)
                plan.Counters.Add(znode.Path, number);
        }

        CoordinationClient client = await call.ConnectAsync(cancellationToken);
        ZnodePath[] paths = [.. listed.Keys.Union(plan._parents).Order(SubtreeWalker.TreeOrder)];
        HashSet<ZnodePath> absent = [];
        using ProgressLine progress = call.Output.Progress("Comparing", paths.Length);
        await foreach ((ZnodePath path, Znode? current) in SubtreeWalker.PipelineAsync(paths, ReadAsync).WithCancellation(cancellationToken))
        {
            progress.Advance();
            ExportedZnode? wanted = listed.GetValueOrDefault(path);
            if (current is null && absent.Add(path))
                plan.Missing.Add(wanted ?? new(path, [], null));
            else if (current!.Stat.EphemeralOwner != 0 && plan._parents.Contains(path))
                throw new CliException(ExitCodes.Conflict, $"{path} is ephemeral, so it cannot have children. Nothing was imported.");
            else if (wanted is not null && !current.Data.Span.SequenceEqual(wanted.Data))
                plan.AddDifferent(wanted, current, overwrite);
            else if (wanted is not null)
                plan.Unchanged++;
        }

        if (await CurrentAccess.ReadAsync(call, cancellationToken) is { } access)
            plan.Keep(access, call.Output);
        await plan.UseParentAclsAsync(await NewZnode.ReadAclsAsync(call, cancellationToken), export, listed, cancellationToken);
        await plan.Counters.CompareAsync(client, plan.Missing.Select(static znode => znode.Path), cancellationToken);
        plan._raised = plan.Counters.Parents();
        return plan;

        // A parent that the export does not list only has to exist, so it is not an error if its ACL denies the read.
        async Task<(ZnodePath, Znode?)> ReadAsync(ZnodePath path)
        {
            try
            {
                return (path, !path.IsRoot && absent.Contains(path.Parent) ? null : await client.TryGetAsync(path, cancellationToken));
            }
            catch (AccessDeniedException) when (!listed.ContainsKey(path))
            {
                return (path, new(path, default, default));
            }
        }
    }

    /// <summary>Whether a znode has an ACL other than a copy of its parent's.</summary>
    public bool HasOwnAcl(ExportedZnode znode) => znode.Acl is not null && !_withParentAcl.Contains(znode.Path);

    /// <summary>Returns the writes. An update fails if the znode changed after the comparison.</summary>
    public List<BatchedWrite> ToWrites(bool overwrite)
    {
        List<BatchedWrite> writes = [];
        foreach (ExportedZnode znode in Missing)
        {
            Acl creator = new(NeededOn(znode) | Permissions.Admin, HasIdentity ? "auth" : "world", HasIdentity ? "" : "anyone");
            var options = new CreateOptions { Acl = NeedsWiderAcl(znode) ? [.. znode.Acl!, creator] : znode.Acl };

            // A value near the size limit fits into a setData request but not a create request, so create the znode empty and then set it.
            bool isTight = SizeOf(znode) + CreateAllowance > _settings.RequestLimit && !HasOwnAcl(znode);
            writes.Add(new(WriteKind.Create, znode.Path, isTight ? default : znode.Data.AsMemory(), Options: options));
            if (isTight)
                writes.Add(new(WriteKind.Set, znode.Path, znode.Data, Version: 0));
        }

        if (overwrite)
            writes.AddRange(
                Different.Select(static change => new BatchedWrite(WriteKind.Set, change.Znode.Path, change.Znode.Data, change.Version)));
        return writes;
    }

    private static bool GrantsEveryone(IReadOnlyList<Acl> acl, Permissions permission) =>
        acl.Any(entry => entry.Scheme == "world" && entry.Permissions.HasFlag(permission));

    /// <summary>
    /// Guesses a sequence number from a znode's name, because an export does not record sequence counters. A number under 100,000 is always
    /// accepted, because raising a counter that far by mistake costs little. A larger number must have exactly ten digits and a leading
    /// zero, which excludes timestamps and long IDs.
    /// </summary>
    private static int? SequenceNumberOf(string name) => SequenceCounters.NumberOf(name) switch
    {
        < 100_000 and var small => small,
        < 1_000_000_000 and var large when name.Length == SequenceCounters.Digits || !char.IsAsciiDigit(name[^(SequenceCounters.Digits + 1)]) => large,
        _ => null,
    };

    private void AddDifferent(ExportedZnode wanted, Znode current, bool overwrite)
    {
        // An export has an empty value for a counter that had not been written yet.
        if (overwrite && wanted.Data.Length > 0)
            BinaryNumber.RejectText(current, wanted.Data);
        Different.Add((wanted, current.Stat.Version));
    }

    /// <summary>Gives each new znode without an ACL the readers of its parent.</summary>
    private async Task UseParentAclsAsync(
        AclTree acls, ExportFile export, Dictionary<ZnodePath, ExportedZnode> listed, CancellationToken cancellationToken)
    {
        ZnodePath[] created = [.. Missing.Select(static znode => znode.Path)];
        await acls.LoadAsync(
            created.Where(static path => !path.IsRoot).Select(static path => path.Parent).Except(created).Select(_settings.OnServer), cancellationToken);
        for (int i = 0; i < Missing.Count; i++)
        {
            ZnodePath path = created[i];

            // If the source did not inherit ACLs, the export shows that this znode was open although its parent was not.
            bool wasOpen = export.Inherited is null && !path.IsRoot && listed.GetValueOrDefault(path.Parent)?.Acl is not null;
            if (Missing[i].Acl is null && !wasOpen
                && await ParentAcl.ChooseAsync(acls, _settings.OnServer(path), cancellationToken) is { } acl && !AclTree.IsOpen(acl))
            {
                Missing[i] = Missing[i] with { Acl = acl };
                _withParentAcl.Add(path);
            }

            if (_parents.Contains(path))
                acls.Assume(_settings.OnServer(path), Missing[i].Acl ?? Acl.Open);
        }
    }

    private void Keep(CurrentAccess access, Output output)
    {
        int records = Different.RemoveAll(change => access.KeepsValue(change.Znode.Path))
            + Missing.RemoveAll(znode => access.IsRetiredRecord(znode.Path, znode.Data));
        if (records > 0)
            output.Warning($"Left out {Formats.Count(records, "record")} of the applications' registry, so that today's access stays.");
        for (int i = 0; i < Missing.Count; i++)
        {
            IReadOnlyList<Acl> acl = access.Adjust(Missing[i].Path, Missing[i].Acl ?? Acl.Open);
            if (!acl.SequenceEqual(Acl.Open))
                Missing[i] = Missing[i] with { Acl = acl };
        }

        access.Report();
    }

    private Permissions NeededOn(ExportedZnode parent) => _raised.Contains(parent.Path) ? Permissions.Create | Permissions.Delete : Permissions.Create;

    // Whether a parent needs a temporary ACL entry that lets the import create its children. If the client is not authenticated, that entry
    // would apply to everyone, so it is added only if everyone may already read the znode.
    private bool NeedsWiderAcl(ExportedZnode znode) =>
        znode.Acl is { } acl && _parents.Contains(znode.Path) && !GrantsEveryone(acl, NeededOn(znode))
        && (HasIdentity || GrantsEveryone(acl, Permissions.Read));

    // Validates the znodes and collects their ancestors. The total length of the ancestors' paths is limited. Only an export that was
    // edited to omit parents can exceed that limit.
    private void FindParents(IReadOnlyList<ExportedZnode> znodes)
    {
        long allowance = ParentAllowance + (4 * znodes.Sum(static znode => (long)znode.Path.Value.Length));
        foreach (ExportedZnode znode in znodes)
        {
            Validate(znode);
            for (ZnodePath path = znode.Path; !path.IsRoot && _parents.Add(path.Parent);)
            {
                path = path.Parent;
                if ((allowance -= path.Value.Length) < 0)
                    throw CliException.Usage("The paths are too deep: the file implies far more parents than it lists. Nothing was imported.");
            }
        }
    }

    private long SizeOf(ExportedZnode znode) =>
        (long)SetOverhead + Encoding.UTF8.GetByteCount(_settings.ToServerPath(znode.Path)) + znode.Data.Length;

    private void Validate(ExportedZnode znode)
    {
        if (_settings.IsSystemPath(znode.Path))
            throw CliException.Usage($"{znode.Path} belongs to the server. Nothing was imported.");
        if (SizeOf(znode) > _settings.RequestLimit)
        {
            throw CliException.Usage(Invariant($"The value of {znode.Path} has {znode.Data.Length:N0} bytes, which exceeds the request limit. ")
                + "Nothing was imported. If the servers allow larger requests, pass --max-request-size.");
        }
    }
}
