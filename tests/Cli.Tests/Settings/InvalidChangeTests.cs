using System.ComponentModel.DataAnnotations;
using System.Reactive.Linq;
using System.Text.RegularExpressions;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Coordination.Cli.Tests.Settings;

/// <summary>The tool undoes a change that an instance cannot convert or validate, and no other.</summary>
public sealed class InvalidChangeTests : IAsyncLifetime
{
    private const string Undone = "The change was undone.";
    private const string Stored = "The change is stored.";

    private static readonly string Wait = $"--wait {(int)Hang.Limit.TotalSeconds}s";

    private TestTool _tool = null!;
    private CommitPause _pause = null!;
    private IHost? _host;

    private Shop Current => _host!.Services.GetRequiredService<IOptions<Shop>>().Value;

    public async ValueTask InitializeAsync()
    {
        _tool = await TestTool.StartAsync();
        _pause = new(_tool);
        await _tool.WithInput("""{"Shop": {"Vat": 19, "Name": "a"}, "Mail": {"Port": 25}}""").SucceedAsync("config", "import", "-");
    }

    public async ValueTask DisposeAsync()
    {
        _host?.Dispose();
        await _pause.DisposeAsync();
        await _tool.DisposeAsync();
    }

    [Theory]
    [InlineData("set Shop:Vat 21%")]
    [InlineData("set Shop:Vat 101 --json")]
    [InlineData("set Shop:Sizes [1,\"large\"] --section")]
    [InlineData("set Shop:Codes:abc x")]
    [InlineData("set Shop:Pool:Size 5")]
    [InlineData("set Shop:Pool -1")]
    [InlineData("set Strict:Typo 1")]
    [InlineData("set Strict:Pattern (")]
    [InlineData("set Mail:Port smtp")]
    [InlineData("set Logging:LogLevel:Default Loud")]
    [InlineData("set Other refused")]
    [InlineData("rm Shop:Name")]
    [InlineData("import -")]
    public async Task An_invalid_change_is_undone_and_fails_the_command(string change)
    {
        Start();
        string before = await ValuesAsync();
        _tool.WithInput("""{"Shop": {"Vat": "21%", "Name": "b"}, "Other": 1}""");

        (await RunSettledAsync(change)).Expect(ExitCodes.CheckFailed, Undone);

        Assert.Equal(before, await ValuesAsync());
    }

    [Fact]
    public async Task A_rollback_to_a_rejected_value_asks_at_a_terminal_and_only_warns_a_script()
    {
        Start();
        (await RunAsync($"set Shop:Vat 21% {Wait}")).Expect(ExitCodes.CheckFailed, Undone);
        Assert.Contains("(rejected, undone by revision 3)", (await RunAsync("history")).Output, StringComparison.Ordinal);

        _tool.IsTerminal = true;
        _tool.WithInput("\n");
        (await RunAsync("rollback 2")).Expect(ExitCodes.Declined, "An instance rejected");
        (await RunAsync("rollback 2 --dry-run")).Expect(ExitCodes.Success, "An instance rejected");
        Assert.Contains("Shop:Vat=19", await ValuesAsync(), StringComparison.Ordinal);
        (await RunAsync("rollback 2 --yes --no-wait")).Expect(ExitCodes.Success, "An instance rejected");
        Assert.DoesNotContain("An instance rejected", (await RunAsync("rollback 1 --no-wait")).Error, StringComparison.Ordinal);

        _tool.IsTerminal = false;
        (await RunAsync("rollback 2 --no-wait")).Expect(ExitCodes.Success, "An instance rejected");
        Assert.Contains("Shop:Vat=21%", await ValuesAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_first_value_is_undone_too_and_a_valid_one_then_succeeds()
    {
        Start(AddMissingRoot);

        (await RunAsync($"set Shop:Vat 21% --root /runtime {Wait}")).Expect(ExitCodes.CheckFailed, Undone);

        (await RunAsync($"set Shop:Vat 21 --root /runtime {Wait}")).Expect(ExitCodes.Success, "1 applied, 0 rejected.");
    }

    [Theory]
    [InlineData("set Shop:Name slow", ExitCodes.CheckFailed, "Shop:Name=slow")]
    [InlineData("set Other slow", ExitCodes.CheckFailed, "Other=slow")]
    [InlineData("set Strict:Pattern slow", ExitCodes.CheckFailed, "Strict:Pattern=slow")]
    [InlineData("set Shop:Vat 21% --keep-if-rejected", ExitCodes.Success, "Shop:Vat=21%")]
    [InlineData("revert 3", ExitCodes.CheckFailed, "Shop:Vat=21%")]
    [InlineData("rollback 2", ExitCodes.CheckFailed, "Shop:Vat=21%")]
    public async Task A_timeout_a_kept_value_and_an_undo_stay_stored(string change, int exitCode, string value)
    {
        await RunAsync("set Shop:Vat 21%");
        await RunAsync("set Shop:Vat 19");
        Start();

        (await RunSettledAsync(change)).Expect(exitCode, Stored);

        Assert.Contains(value, await ValuesAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_older_invalid_value_fails_only_the_changes_that_it_holds_back_and_protects_no_typo()
    {
        Start();
        (await RunAsync("set Shop:Vat 21% --no-wait")).Expect(ExitCodes.Success);
        await SettleAsync();

        (await RunSettledAsync("set Mail:Port 26")).Expect(ExitCodes.Success, "began before this change");
        (await RunSettledAsync("set Shop:Name b")).Expect(ExitCodes.CheckFailed, "does not reach the options");
        (await RunSettledAsync("set Mail:Port smtp")).Expect(ExitCodes.CheckFailed, Undone);

        Assert.Equal("Mail:Port=26 Shop:Name=b Shop:Vat=21%", await ValuesAsync());
    }

    [Theory]
    [InlineData("set Shop:Admins a --replace-shape --yes")]
    [InlineData("set Shop:Admins [\"a\"] --replace-shape --yes")]
    [InlineData("set Shop:Limits {\"Max\":2}")]
    [InlineData("set Shop:Pool [5] --section")]
    [InlineData("set Shop:Pool:Size 5")]
    public async Task A_value_of_the_wrong_shape_is_undone_although_a_local_source_has_the_right_one(string change)
    {
        await RunAsync("set Shop:Admins [\"a\",\"b\"] --section");
        Start(local: ["Shop:Admins:0=x", "Shop:Admins:1=y", "Shop:Admins:2=z", "Shop:Limits:Max=1", "Shop:Pool=1"]);
        string before = await ValuesAsync();

        (await RunSettledAsync(change)).Expect(ExitCodes.CheckFailed, Undone);

        Assert.Equal(before, await ValuesAsync());
        Assert.Equal(["a", "b"], Current.Admins);
    }

    [Theory]
    [InlineData("set Shop:Admins a --allow-mixed-shape")]
    [InlineData("set Shop:Codes:1 one")]
    [InlineData("set Shop:Limits ")]
    public async Task A_forced_mixed_shape_a_local_single_value_and_an_empty_value_are_no_rejection(string change)
    {
        await RunAsync("set Shop:Admins [\"a\",\"b\"] --section");
        await RunAsync("set Shop:Codes:0 zero");
        Start(local: ["Shop:Admins:2=z", "Shop:Codes=none", "Shop:Limits:Max=1"]);

        (await RunSettledAsync(change)).Expect(ExitCodes.Success, "0 rejected.");

        Assert.Equal(["a", "b"], Current.Admins);
        Assert.Equal(1, Current.Limits["Max"]);
    }

    [Fact]
    public async Task Of_two_roots_the_later_one_decides_the_shape_of_a_key()
    {
        await RunAsync("set Shop:Admins old");
        await RunAsync("set Shop:Pool:Size 5");
        await RunAsync("set Shop:Sizes [1] --section");
        await RunAsync("set Shop:Admins [\"a\"] --section --root /runtime");
        await RunAsync("set Shop:Pool 7 --root /runtime");
        Start(AddMissingRoot);
        Assert.Equal(("a", 7), (Assert.Single(Current.Admins), Current.Pool));

        (await RunAsync($"set Shop:Sizes 2 --root /runtime {Wait}")).Expect(ExitCodes.CheckFailed, Undone);
    }

    [Theory]
    [InlineData("/config", "Mail:Port", false)]
    [InlineData("/config", "Shop:Vat", false)]
    [InlineData("/config", "Shop:Vat", true)]
    [InlineData("/runtime", "Shop:Vat", false)]
    public async Task A_valid_change_is_not_undone_for_the_concurrent_typo_of_another_client(string root, string key, bool isAppliedFirst)
    {
        Start(AddMissingRoot);

        CommandResult result = await RunSettledAsync("set Shop:Name b", async () =>
        {
            if (isAppliedFirst)
                await SettleAsync();
            await new ConfigurationWriter(_tool.Client, root).SetAsync(key, "typo");
            await Eventually.HoldsAsync(async () => (await SettleAsync())[0].State == RolloutState.Rejected, static () => "Nothing is rejected.");
        });

        // The instance reads the two changes one by one or together. It cannot show that the cause is in another root.
        bool isInEffect = Current.Name == "b";
        Assert.True(isInEffect || (key == "Shop:Vat" && !isAppliedFirst));
        result.Expect(isInEffect && root == "/config" ? ExitCodes.Success : ExitCodes.CheckFailed);
        Assert.Equal("b", (await RunAsync("get Shop:Name")).Output);
    }

    [Fact]
    public async Task A_change_is_not_undone_if_its_options_were_already_invalid_for_a_reason_outside_the_root()
    {
        bool isClosed = false;
        Start(builder => builder.Services.AddOptions<Shop>().Validate(_ => !Volatile.Read(ref isClosed), "The shop is closed."));
        Volatile.Write(ref isClosed, true);

        (await RunSettledAsync("set Other 1")).Expect(ExitCodes.CheckFailed, Stored);
        (await RunSettledAsync("set Shop:Name b")).Expect(ExitCodes.CheckFailed, "began before this change");

        Assert.Equal("Mail:Port=25 Other=1 Shop:Name=b Shop:Vat=19", await ValuesAsync());
    }

    [Fact]
    public async Task An_undo_never_overwrites_a_later_value()
    {
        Start();

        CommandResult result = await RunSettledAsync("set Shop:Vat 21%", () => new ConfigurationWriter(_tool.Client, "/config").SetAsync("Shop:Vat", "22%"));

        result.Expect(ExitCodes.Conflict, "could not be undone");
        Assert.Equal("22%", (await RunAsync("get Shop:Vat")).Output);
    }

    [Fact]
    public async Task An_undo_needs_no_permission_for_the_history()
    {
        Start();
        await _tool.Client.SetAclAsync("/:config-history/%2Fconfig", Acl.ReadOnly);

        (await RunAsync($"set Shop:Vat 21% {Wait}")).Expect(ExitCodes.CheckFailed, Undone);

        Assert.Equal("19", (await RunAsync("get Shop:Vat")).Output);
    }

    [Fact]
    public async Task An_interrupted_wait_says_that_the_change_is_stored()
    {
        await _tool.Client.CreateOrSetAsync("/:config-status/%2Fconfig/silent", """{"application":"a","host":"h","processId":1,"layout":0,"zxids":{"/":1}}""");
        RunningCommand command = _tool.Start(["config", .. $"set Shop:Vat 21% {Wait}".Split(' ')]);
        await Eventually.HoldsAsync(() => Task.FromResult(command.Error.Contains("revision 2", StringComparison.Ordinal)), () => command.Error);

        (await command.InterruptAsync()).Expect(ExitCodes.Interrupted, "The change is stored, and may be invalid.");
    }

    [Fact]
    public async Task A_lost_subscriber_fails_only_the_wait_option_and_undoes_nothing()
    {
        Start();
        using IDisposable lost = _host!.Services.GetRequiredService<IObservable<Shop>>().Select(static shop => shop.Vat)
            .Subscribe(static vat => _ = vat == 13 ? throw new InvalidOperationException("Unlucky.") : 0);
        await RunAsync("set Shop:Vat 13 --no-wait");
        await Eventually.HoldsAsync(async () => (await SettleAsync())[0].State == RolloutState.Unknown, static () => "The loss is not reported.");

        (await RunAsync($"set Shop:Vat 20 {Wait} --rollback-if-rejected")).Expect(ExitCodes.Timeout, "A subscriber to Shop threw");
        (await RunAsync("set Shop:Name b")).Expect(ExitCodes.Success);

        Assert.Equal("Mail:Port=25 Shop:Name=b Shop:Vat=20", await ValuesAsync());
    }

    private static void Hurry(CoordinationConfigurationSource source) => (source.ConnectTimeout, source.Dependencies.Time) = (Hang.Limit, new PromptReports());

    private static void AddMissingRoot(ICoordinationBuilder builder) => builder.AddConfiguration("/runtime", static source =>
    {
        Hurry(source);
        source.Optional = true;
    });

    private void Start(Action<ICoordinationBuilder>? add = null, string[]? local = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = "shop", Args = local });
        ICoordinationBuilder coordination = builder.Services.AddCoordination(_tool.Server.ConnectionString).UseTestClock()
            .AddConfiguration("/config", static source =>
            {
                Hurry(source);
                source.Validate = static values => _ = values["Other"] switch
                {
                    "refused" => throw new InvalidOperationException("Refused."),
                    "slow" => throw new TimeoutException(),
                    _ => 0,
                };
            })
            .AddLiveOptions<Shop>("Shop");
        builder.Services.Configure<Shop>(static shop => _ = shop.Name == "slow" ? throw new TimeoutException() : 0);
        builder.Services.Configure<Mail>(builder.Configuration.GetSection("Mail"));
        builder.Services.AddOptions<Strict>().BindConfiguration("Strict", static binder => binder.ErrorOnUnknownConfiguration = true)
            .PostConfigure(static strict => _ = strict.Pattern == "slow" ? throw new TimeoutException() : new Regex(strict.Pattern, RegexOptions.None, Hang.Limit))
            .ValidateOnStart();
        builder.Logging.AddConfiguration(builder.Configuration.GetSection("Logging"));
        add?.Invoke(coordination);
        _host = builder.Build();
        _ = _host.Services.GetRequiredService<IOptions<Mail>>().Value;
        _host.Services.GetRequiredService<IStartupValidator>().Validate();
    }

    /// <summary>Runs a change without <c>--wait</c>. The instance reports before the brief default wait begins.</summary>
    private async Task<CommandResult> RunSettledAsync(string command, Func<Task>? meanwhile = null)
    {
        string before = await ValuesAsync();
        return await _pause.RunAsync(["config", .. command.Split(' ')], async () =>
        {
            await Eventually.HoldsAsync(async () => await ValuesAsync() != before, static () => "The change is not stored.");
            await (meanwhile?.Invoke() ?? Task.CompletedTask);
            await SettleAsync();
        });
    }

    private async Task<IReadOnlyList<ConfigurationInstance>> SettleAsync() =>
        await (await ConfigurationRollout.BeginAsync(_tool.Client, "/config")).WaitAsync(Hang.Limit);

    private async Task<string> ValuesAsync() => string.Join(' ', (await new ConfigurationWriter(_tool.Client, "/config").ReadAsync()).Snapshot.Values
        .Select(static pair => $"{pair.Key}={pair.Value}").Order(StringComparer.Ordinal));

    private Task<CommandResult> RunAsync(string command) => _tool.RunAsync(["config", .. command.Split(' ')]);

    /// <summary>Skips the pause between two reports of an instance.</summary>
    private sealed class PromptReports : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, dueTime == StatusReporter.Interval ? TimeSpan.Zero : dueTime, period);
    }

    public sealed class Shop
    {
        [Range(0, 100)]
        public int Vat { get; set; }

        [Required]
        public string? Name { get; set; }

        public List<int> Sizes { get; } = [];

        public List<string> Admins { get; } = [];

        public Dictionary<string, int> Limits { get; } = [];

        public Dictionary<int, string> Codes { get; } = [];

        public int Pool { get; set => field = value < 0 ? throw new ArgumentOutOfRangeException(nameof(value)) : value; }
    }

    public sealed class Strict
    {
        public string Pattern { get; set; } = "";
    }

    public sealed class Mail
    {
        public int Port { get; set; }
    }
}
