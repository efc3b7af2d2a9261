using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Layout: one ephemeral <c>&lt;path&gt;/&lt;id&gt;</c> per member, which contains the data that the member publishes.</summary>
internal sealed class Group : IGroup
{
    private static readonly PersistentNodeOptions Membership = new();

    private readonly RecipeContext _context;
    private readonly IObservable<GroupView> _views;

    public Group(RecipeContext context, ZnodePath path)
    {
        _context = context;
        Path = path;
        _views = Observe(() => new ViewBuilder(path));
    }

    public ZnodePath Path { get; }

    public IPersistentNode Join(string? id = null, ReadOnlyMemory<byte> data = default)
    {
        if (id?.Contains('/', StringComparison.Ordinal) == true)
            throw new ArgumentException("A member ID must not contain '/' because it is used as a znode name.", nameof(id));
        return new PersistentNode(_context, Path / (id ?? Guid.NewGuid().ToString()), data, Membership);
    }

    public async ValueTask<IReadOnlyList<GroupMember>> GetMembersAsync(CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        return [.. (await ReadZnodesAsync(cancellationToken)).Select(ToMember)];
    }

    public async Task<IEnumerable<Znode>> ReadZnodesAsync(CancellationToken cancellationToken)
    {
        IReadOnlyList<string> names = await _context.Client.NamesAsync(Path, cancellationToken);
        Znode?[] znodes = await Task.WhenAll(names.Select(name => _context.Client.TryGetAsync(Path / name, cancellationToken).AsTask()));
        return znodes.OfType<Znode>().Where(IsMember);
    }

    public IAsyncEnumerable<GroupView> WatchAsync(CancellationToken cancellationToken = default) => _views.ReadLatestAsync(
        static (waiting, newer) => newer with { Freshness = ObservableReading.Merge(waiting.Freshness, newer.Freshness) },
        cancellationToken);

    public IDisposable Subscribe(IObserver<GroupView> observer) => _views.Subscribe(observer);

    public IObservable<T> Observe<T>(Func<SnapshotBuilder<T>> create)
        where T : class => SnapshotBuilder<T>.Observe(() => _context.Client.ObserveTree(Path, CacheViews.OptionsOf(CacheScope.Children)), create);

    // Creating a nested group a/b adds an empty persistent child b to group a, and that child is not a member. Having children would be a
    // more direct sign of a nested group, but the watch does not keep Stat.NumChildren up to date.
    public static bool IsMember(Znode znode) => znode.Stat.EphemeralOwner != 0 || !znode.Data.IsEmpty;

    private static GroupMember ToMember(Znode znode) => new(znode.Path.Name, znode.Data, znode.Stat.Czxid);

    private sealed class ViewBuilder(ZnodePath path) : SnapshotBuilder<GroupView>
    {
        private readonly SnapshotListBuilder<GroupMember> _members = new(static member => member.Id);

        protected override bool Apply(TreeChange change)
        {
            if (change.Path == path)
                return false;

            GroupMember? member = change.After is { } znode && IsMember(znode) ? ToMember(znode) : null;
            _members.Set(member?.Id ?? change.Path.Name, member);
            return true;
        }

        protected override GroupView Build(Freshness freshness) => new(_members.ToSnapshot(), freshness);
    }
}
