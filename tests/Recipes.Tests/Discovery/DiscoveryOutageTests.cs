using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;
using NSubstitute;

namespace Coordination.Recipes.Tests;

/// <summary>Discovery distinguishes an outage from a service that has no instances.</summary>
public sealed class DiscoveryOutageTests : IAsyncLifetime
{
    private static readonly LogicalAddress Stock = new("stock", ["http"]);

    private readonly FakeTimeProvider _time = new();
    private EmbeddedServer _server = null!;
    private FaultProxy _proxy = null!;
    private CoordinationClient? _client;

    public async ValueTask InitializeAsync()
    {
        _server = await FrozenTime.StartServerAsync();
        _proxy = FaultProxy.Start(_server.ConnectionString);
    }

    public async ValueTask DisposeAsync()
    {
        if (_client is not null)
            await _client.DisposeAsync();
        await _proxy.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task Picker_created_during_an_outage_throws_until_the_client_connects()
    {
        await RegisterAsync("stock");
        Disconnect();
        using IServicePicker picker = Directory(TimeSpan.FromMilliseconds(100)).CreatePicker("stock");

        await Assert.ThrowsAsync<ConnectionUnavailableException>(() => picker.PickAsync().AsTask().WaitAsync(Hang.Limit));
        await UntilAsync(() => Record.Exception(() => picker.Pick()) is ConnectionUnavailableException);
        Assert.Throws<ConnectionUnavailableException>(() => picker.BeginCall());

        _proxy.RefusesConnections = false;
        await UntilAsync(() => Record.Exception(() => Assert.NotNull(picker.Pick())) is null);
    }

    [Fact]
    public async Task PickAsync_that_waits_for_an_instance_throws_when_an_outage_begins()
    {
        using var tree = new ScriptedTree();
        var outage = new ConnectionUnavailableException("No server is reachable.");
        using var picker = new ServicePicker(
            tree.Client.CreateServiceDirectory().Observe(ScriptedTree.Service), new(), _time, _ => Task.FromException(outage));
        tree.Send(TreeChangeKind.Initialized);
        Task<ServiceInstance> waiting = picker.PickAsync().AsTask();
        Assert.Null(picker.Pick());

        tree.Send(TreeChangeKind.Suspended);

        Assert.Same(outage, await Assert.ThrowsAsync<ConnectionUnavailableException>(() => waiting.WaitAsync(Hang.Limit)));
        Assert.Throws<ConnectionUnavailableException>(() => picker.Pick());
        tree.Send(TreeChangeKind.Resynced);
        Assert.Null(picker.Pick());
    }

    [Fact]
    public async Task Cancellation_ends_a_wait_during_an_outage_at_once()
    {
        Disconnect();
        using IServicePicker picker = Directory(TimeSpan.FromHours(1)).CreatePicker("stock");
        using var cancellation = new CancellationTokenSource();
        Task waiting = picker.PickAsync(cancellationToken: cancellation.Token).AsTask();

        await cancellation.CancelAsync();

        var error = await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting.WaitAsync(Hang.Limit));
        Assert.Equal(cancellation.Token, error.CancellationToken);
    }

    [Theory]
    [InlineData(100)]
    [InlineData(3_600_000)]
    public async Task HTTP_request_reports_the_outage_whether_the_client_or_the_router_times_out_first(int operationTimeout)
    {
        Disconnect();
        using var router = new ServiceRouter(Directory(TimeSpan.FromMilliseconds(operationTimeout)), new(), _time);

        HttpRequestException error = await FailAsync(router, advancesTime: operationTimeout > 5000);

        Assert.IsType<ConnectionUnavailableException>(error.InnerException);
        Assert.DoesNotContain("is registered", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Service_with_a_mixed_case_name_is_found_after_an_outage()
    {
        await RegisterAsync("Stock");
        Disconnect();
        using var router = new ServiceRouter(Directory(TimeSpan.FromMilliseconds(100)), new(), _time);
        await FailAsync(router, advancesTime: false);

        _proxy.RefusesConnections = false;
        await _client!.ConnectAsync(Cancellation);

        using ServicePicker.Call call = await router.BeginCallAsync(Stock, null, null, Cancellation).AsTask().WaitAsync(Hang.Limit);
        Assert.Equal("Stock", call.Instance.Name);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task HTTP_request_reports_the_outage_if_the_last_known_instance_list_is_empty(bool isSuspended)
    {
        using var tree = new ScriptedTree();
        IServiceDirectory directory = Substitute.For<IServiceDirectory>();
#pragma warning disable CA2012 // The substitute records the call; its result is not awaited.
        directory.GetServicesAsync(Arg.Any<CancellationToken>()).Returns(new ValueTask<IReadOnlyList<string>>([Stock.Service]));
#pragma warning restore CA2012
        IObservable<ServiceSnapshot> lists = tree.Client.CreateServiceDirectory().Observe(ScriptedTree.Service);
        directory.Observe(Stock.Service).Returns(lists);
        using var router = new ServiceRouter(directory, new(), _time);
        router.PickerOf(Stock.Service, Stock);
        tree.Send(TreeChangeKind.Initialized);
        if (isSuspended)
            tree.Send(TreeChangeKind.Suspended);

        HttpRequestException error = await FailAsync(router, advancesTime: true);

        Assert.Equal(isSuspended, error.InnerException is ConnectionUnavailableException);
        Assert.Equal(!isSuspended, error.Message.Contains("is registered", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_name_lookup_that_an_open_circuit_rejects_does_not_fail_the_requests()
    {
        IServiceDirectory directory = Substitute.For<IServiceDirectory>();
#pragma warning disable CA2012 // The substitute records the call; its result is not awaited.
        directory.GetServicesAsync(Arg.Any<CancellationToken>())
            .Returns(ValueTask.FromException<IReadOnlyList<string>>(new Polly.CircuitBreaker.BrokenCircuitException()));
#pragma warning restore CA2012
        ServiceInstance instance = new() { Name = Stock.Service, Id = "a", Address = "127.0.0.1", Port = 1 };
        using System.Reactive.Subjects.BehaviorSubject<ServiceSnapshot> lists = new(new(Stock.Service, [instance], 0, Freshness.Live));
        directory.Observe(Stock.Service).Returns(lists);
        using var router = new ServiceRouter(directory, new(), _time);

        using ServicePicker.Call call = await router.BeginCallAsync(Stock, null, null, Cancellation).AsTask().WaitAsync(Hang.Limit);

        Assert.Equal(instance, call.Instance);
    }

    [Fact]
    public async Task Last_known_instances_are_used_during_an_outage()
    {
        using var tree = new ScriptedTree();
        using IServicePicker picker = tree.Client.CreateServiceDirectory().CreatePicker(ScriptedTree.Service);
        tree.Send(ScriptedTree.Registration("a"));
        tree.Send(TreeChangeKind.Initialized);

        tree.Send(TreeChangeKind.Suspended);

        Assert.Equal("a", picker.Pick()!.Id);
        Assert.Equal("a", (await picker.PickAsync(cancellationToken: Cancellation)).Id);
    }

    [Theory]
    [InlineData(0, 2)]
    [InlineData(365 * TimeSpan.TicksPerDay, 1)]
    [InlineData(long.MaxValue, 1)]
    public void Picker_accepts_any_DownTime_from_zero_to_the_maximum(long ticks, int instancesPicked)
    {
        using var tree = new ScriptedTree();
        using IServicePicker picker = tree.Client.CreateServiceDirectory()
            .CreatePicker(ScriptedTree.Service, new ServicePickerOptions { DownTime = TimeSpan.FromTicks(ticks) });
        tree.Send(ScriptedTree.Registration("a"));
        tree.Send(ScriptedTree.Registration("b"));
        tree.Send(TreeChangeKind.Initialized);

        using (IServiceCall call = picker.BeginCall()!)
            call.ReportFailure();

        Assert.Equal(instancesPicked, Enumerable.Range(0, 4).Select(_ => picker.Pick()).Distinct().Count());
    }

    private static Task UntilAsync(Func<bool> condition) => RecipeFixture.UntilAsync(condition, "the state changes");

    private async Task<HttpRequestException> FailAsync(ServiceRouter router, bool advancesTime)
    {
        Task request = router.BeginCallAsync(Stock, null, null, Cancellation).AsTask();
        if (advancesTime)
            _time.Advance(TimeSpan.FromSeconds(5));
        return await Assert.ThrowsAsync<HttpRequestException>(() => request.WaitAsync(Hang.Limit));
    }

    private IServiceDirectory Directory(TimeSpan operationTimeout)
    {
        _client = FrozenTime.CreateClient(_proxy.ConnectionString, options => options.OperationTimeout = operationTimeout, TimeProvider.System);
        return _client.CreateServiceDirectory();
    }

    private void Disconnect()
    {
        _proxy.RefusesConnections = true;
        _proxy.CutAll();
    }

    private async Task RegisterAsync(string service)
    {
        await using var registrar = FrozenTime.CreateClient(_server.ConnectionString);
        byte[] data = ServiceInstanceJson.Write(new() { Name = service, Id = "one", Address = "127.0.0.1", Port = 80 });
        await registrar.CreateAsync($"/services/{service}/one", data, new() { CreateParents = true }, Cancellation);
    }
}
