using System.Net;
using System.Reactive.Linq;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Production;

/// <summary>Runs the examples that the README shows or links to, as the application <c>orders</c> of the production guide.</summary>
public abstract class ReadmeExampleTests(ReadmePrograms programs) : IAsyncLifetime
{
    private readonly ProductionEnsemble _production = new() { RelaxesTimeouts = true, MemberArguments = static _ => ["-DminSessionTimeout=500"] };
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Hang.Limit };
    private readonly List<RunningProcess> _instances = [];

    private ReadmePrograms Programs => programs;

    public async ValueTask InitializeAsync()
    {
        await _production.FollowAsync("Start the ensemble");
        await _production.SucceedAsync("app", "add", "orders");
        await _production.PublishAsync("orders");
    }

    public async ValueTask DisposeAsync()
    {
        foreach (RunningProcess instance in _instances)
            await instance.DisposeAsync();
        _http.Dispose();
        await _production.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    [Theory]
    [InlineData("Lock")]
    [InlineData("Endpoint")]
    public async Task An_order_is_paid_only_while_its_lock_is_free(string example) => await AssertLocksAsync(await StartAsync(Programs.PathOf(example)));

    [Theory]
    [InlineData("Production")]
    [InlineData("Development")]
    public async Task The_lock_example_answers_503_in_an_outage_that_begins_during_or_before_its_work(string environment)
    {
        // The session is shorter than the example's one second of work, so the outage costs the lock.
        Uri address = await StartAsync(
            Programs.PathOf("Lock"), environment, "--Coordination:SessionTimeout=00:00:00.7", "--Logging:LogLevel:Coordination.Recipes=Debug");
        await WaitUntilPaidAsync();

        Task<string> during = PayAsync(address, 8, HttpStatusCode.ServiceUnavailable);
        await _instances[0].WaitForTextAsync("Acquired /locks/orders/8/", Hang.Limit, Cancellation);
        SignalMembers(PosixSignalNumber.Stop);

        Assert.Contains("The lock was lost.", await during, StringComparison.Ordinal);
        await _instances[0].WaitForTextAsync("Lost ownership of /locks/orders/8/", Hang.Limit, Cancellation);
        Assert.Contains("The request was interrupted.", await PayAsync(address, 9, HttpStatusCode.ServiceUnavailable), StringComparison.Ordinal);

        SignalMembers(PosixSignalNumber.Continue);
        await WaitUntilPaidAsync();

        void SignalMembers(PosixSignalNumber signal)
        {
            foreach (RunningProcess member in _production.Members.Values)
                member.Signal(signal);
        }

        Task WaitUntilPaidAsync() => Eventually.HoldsAsync(
            async () =>
            {
                using HttpResponseMessage response = await _http.PostAsync(new Uri(address, "/orders/7/pay"), content: null, Cancellation);
                Assert.NotEqual(HttpStatusCode.InternalServerError, response.StatusCode);
                return response.IsSuccessStatusCode;
            },
            () => _instances[0].Output);
    }

    [Fact]
    public async Task The_subscriber_receives_a_changed_value()
    {
        await StartAsync(Programs.PathOf("Configuration"));
        await _instances[0].WaitForTextAsync("VAT is 19%.", Hang.Limit, Cancellation);

        await _production.SucceedAsync("config", "set", "Prices:Vat", "21", "--app", "orders");

        await _instances[0].WaitForTextAsync("VAT is 21%.", Hang.Limit, Cancellation);
    }

    [Fact]
    public async Task The_second_instance_leads_after_the_first_stops()
    {
        const string Elected = "Became the leader";
        await StartAsync(Programs.PathOf("Election"));
        await _instances[0].WaitForTextAsync(Elected, Hang.Limit, Cancellation);
        await StartAsync(Programs.PathOf("Election"));
        await WaitForChildrenAsync("leaders/invoices", 2);
        Assert.DoesNotContain(Elected, _instances[1].Output, StringComparison.Ordinal);

        Assert.True(await _instances[0].StopAsync(Hang.Limit));

        await _instances[1].WaitForTextAsync(Elected, Hang.Limit, Cancellation);
    }

    [Fact]
    public async Task The_second_instance_has_every_tenant_after_the_first_stops()
    {
        await StartAsync(Programs.PathOf("Partitions"));
        await StartAsync(Programs.PathOf("Partitions"));
        await WaitForChildrenAsync("workers/tenants/members", 2);

        Assert.True(await _instances[0].StopAsync(Hang.Limit));

        foreach (string tenant in (string[])["north", "south", "west"])
            await WaitForChildrenAsync($"workers/tenants/partitions/{tenant}", 1);
    }

    [Fact]
    public async Task Calls_reach_both_instances_and_skip_a_crashed_one()
    {
        // In other environments, an instance does not register a loopback address.
        Uri first = await StartAsync(Programs.PathOf("Discovery"), "Development");
        await WaitForChildrenAsync("services/stock", 1);
        Uri second = await StartAsync(Programs.PathOf("Discovery"), "Development");
        await WaitForChildrenAsync("services/stock", 2);
        foreach (Uri instance in (Uri[])[first, second])
            await Eventually.HoldsAsync(async () => await CallAsync() == $"{instance.Port}", () => _instances[0].Output);

        _instances[1].Kill();
        await _instances[1].WaitForExitAsync(Cancellation);

        for (int i = 0; i < 4; i++)
            Assert.Equal($"{first.Port}", await CallAsync());

        Task<string> CallAsync() => _http.GetStringAsync(new Uri(first, "/call"), Cancellation);
    }

    [Fact]
    public async Task The_triggered_job_writes_its_report()
    {
        await StartAsync(Programs.PathOf("Job"));

        await Eventually.HoldsAsync(
            async () => (await _production.RunAsync("jobs", "trigger", "report", "--app", "orders")).ExitCode == 0, () => _instances[0].Output);

        await Eventually.HoldsAsync(
            () => Directory.GetFiles(_production.Directory.Combine("orders"), "report-*.txt").Any(static file => new FileInfo(file).Length > 0),
            () => _instances[0].Output);
    }

    private async Task WaitForChildrenAsync(string path, int count)
    {
        await using CoordinationClient client = _production.Connect();
        await client.ObserveChildren($"/apps/orders/{path}").FirstAsync(view => view.Current?.Names.Count == count).Timeout(Hang.Limit);
    }

    private async Task AssertLocksAsync(Uri address)
    {
        await using CoordinationClient client = _production.Connect("ensemble/apps/orders/orders.pem");
        Assert.Contains("Paid with fencing token", await PayAsync(address, 7, HttpStatusCode.OK), StringComparison.Ordinal);
        await using (await client.CreateLock("/apps/orders/locks/orders/7").AcquireAsync(Cancellation))
        {
            await PayAsync(address, 7, HttpStatusCode.Conflict);
            await PayAsync(address, 8, HttpStatusCode.OK);
        }

        await PayAsync(address, 7, HttpStatusCode.OK);
    }

    private async Task<string> PayAsync(Uri address, int order, HttpStatusCode expected)
    {
        using HttpResponseMessage response = await _http.PostAsync(new Uri(address, $"/orders/{order}/pay"), content: null, Cancellation);
        Assert.True(response.StatusCode == expected, $"Expected {expected}, but got {response.StatusCode}.\n{_instances[0].Output}");
        return await response.Content.ReadAsStringAsync(Cancellation);
    }

    private async Task<Uri> StartAsync(string program, string environment = "Production", params string[] arguments)
    {
        const string Listening = "Now listening on: ";
        ProcessOptions options = new()
        {
            WorkingDirectory = _production.Directory.Combine("orders"),
            Environment = new Dictionary<string, string?> { ["Coordination__SettingsDirectory"] = _production.Directory.Combine("ensemble/apps/orders") },
        };
        _instances.Add(RunningProcess.Start(program, ["--environment", environment, "--urls", "http://127.0.0.1:0", .. arguments], options));
        string line = await _instances[^1].WaitForLineAsync(static text => text.Contains(Listening, StringComparison.Ordinal), Hang.Limit, Cancellation);
        return new(line.Split(Listening)[1]);
    }

    [Collection(nameof(Exclusive))]
    public sealed class Current(ReadmePrograms programs) : ReadmeExampleTests(programs), IClassFixture<ReadmePrograms>
    {
        [Fact]
        public async Task A_native_endpoint_reports_a_busy_lock_and_an_outage()
        {
            Uri address = await StartAsync(await Programs.PublishNativeAsync("Endpoint"));
            await AssertLocksAsync(address);

            foreach (RunningProcess member in _production.Members.Values)
            {
                member.Kill();
                await member.WaitForExitAsync(Cancellation);
            }

            Assert.Contains("Locks are unavailable.", await PayAsync(address, 9, HttpStatusCode.ServiceUnavailable), StringComparison.Ordinal);
        }
    }

    [Collection(nameof(Exclusive))]
    public sealed class Released(ReadmePrograms.Released programs) : ReadmeExampleTests(programs), IClassFixture<ReadmePrograms.Released>;
}
