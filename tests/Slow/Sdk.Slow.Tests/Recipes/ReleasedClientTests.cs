using System.Diagnostics;
using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

[Trait("Category", "Gate")]
public sealed class ReleasedClientTests
{
    private static readonly string[] Names = ["orders", "orders/7", "file/block-0000000000", "a/../b", "a//b/", "100%", "tab\t\U0001F600"];

    private static readonly (string Holder, string Other)[] Conflicts =
        [("Lock", "Lock"), ("WriteLock", "ReadLock"), ("ReadLock", "WriteLock"), ("WriteLock", "WriteLock"), ("Semaphore", "Semaphore")];

    public static MatrixTheoryData<ContenderNaming, bool> Pairs => new(Enum.GetValues<ContenderNaming>(), [true, false]);

    [Theory]
    [MemberData(nameof(Pairs))]
    public async Task Previous_and_current_client_versions_exclude_each_other_on_every_lock_type(ContenderNaming naming, bool releasedHolds)
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync();
        await using var holder = new VersionedLocks(releasedHolds, server.ConnectionString, naming);
        await using var other = new VersionedLocks(!releasedHolds, server.ConnectionString, naming);

        await Task.WhenAll(Conflicts.Index().SelectMany(conflict => Names.Index().Select(async name =>
        {
            string own = $"{conflict.Index}-{name.Index}/{name.Item}";
            await using IAsyncDisposable? held = await holder.TryAcquireAsync(conflict.Item.Holder, own);
            Assert.NotNull(held);
            Assert.Null(await other.TryAcquireAsync(conflict.Item.Other, own));
        })));
    }

    [Fact]
    public async Task A_lock_is_unaffected_by_a_lock_that_the_previous_client_version_holds_on_a_child_path()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync();
        await using var released = new VersionedLocks(isReleased: true, server.ConnectionString, ContenderNaming.Curator);
        await using var current = new VersionedLocks(isReleased: false, server.ConnectionString, ContenderNaming.Curator);
        IAsyncDisposable? file = await released.TryAcquireAsync("Lock", "file");
        Assert.NotNull(file);
        Assert.NotNull(await released.TryAcquireAsync("Lock", "file/block-0000000001"));

        Assert.Null(await current.TryAcquireAsync("Lock", "file"));
        await file.DisposeAsync();

        Assert.NotNull(await current.TryAcquireAsync("Lock", "file"));
        Assert.Null(await current.TryAcquireAsync("Lock", "file/block-0000000001"));
        Assert.Null(await released.TryAcquireAsync("Lock", "file"));
    }

    [Theory]
    [MemberData(nameof(Pairs))]
    public async Task The_previous_version_reads_the_rest_of_a_record_that_names_its_work(ContenderNaming naming, bool isTraced)
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync();
        await using var current = new VersionedLocks(isReleased: false, server.ConnectionString, naming);
        await using var released = new VersionedLocks(isReleased: true, server.ConnectionString, naming);
        using Activity request = new Activity("request").Start();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => isTraced && source.Name == CoordinationDiagnostics.ActivitySourceName,
            Sample = (ref ActivityCreationOptions<ActivityContext> span) =>
                span.Parent.TraceId == request.TraceId ? ActivitySamplingResult.AllDataAndRecorded : ActivitySamplingResult.None,
        };
        ActivitySource.AddActivityListener(listener);
        using LockScope scope = LockScope.Enter(holder: null);
        scope.Work = new(LockWorkKind.Request, "POST /shows/{id} _c_x");
        await using IAsyncDisposable? held = await current.TryAcquireAsync("Lock", "shows/7");

        var expected = (LockContender)await current.FindHolderAsync("shows/7");
        object holder = await released.FindHolderAsync("shows/7");

        Assert.Equal((RecipeContext.DefaultIdentity, isTraced), (expected.Identity, expected.TraceParent is not null));
        Assert.NotNull(expected.Work);
        Assert.Equal(
            [expected.Identity, expected.Application, expected.TraceParent],
            ((string[])["Identity", "Application", "TraceParent"]).Select(name => (string?)holder.GetType().GetProperty(name)!.GetValue(holder)));
    }
}
