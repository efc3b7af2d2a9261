using System.ComponentModel.DataAnnotations;
using System.Globalization;
using System.Text.Json;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes.Tests;

/// <summary>Makes random changes, and compares what each instance reports with what its application reads.</summary>
public sealed class RolloutTruthTests : HostFixture
{
    private const string Level = "Logging:LogLevel:Shop";
    private static readonly string[] Sections = ["Live", "Plain"];

    /// <summary>Valid values are written as the application prints them, so that equal text means the intended value.</summary>
    private static readonly Change[] Changes =
    [
        .. Sections.SelectMany(static IEnumerable<Change> (section) =>
        [
            .. Of($"{section}:Vat", ["7", "21"], ["21%", "101", "", "1.5"]),
            .. Of($"{section}:Rate", ["0.5", "12"], ["1,5", "half"]),
            .. Of($"{section}:Timeout", ["00:00:30", "01:00:00"], ["30", "30s", "24:00:00"]),
            .. Of($"{section}:Day", ["Monday", "Friday"], ["42", "Mon", "Monday,Tuesday"]),
            .. Of($"{section}:Retry:Count", ["0", "10"], ["999", "x"]),
            .. Of($"{section}:Ports", ["[1 2 3]", "[4 5 6 7]"], ["[8 9]", "[1 x 3]", "80", ""]),
            .. Of($"{section}:Region", [], ["eu", "us"]),
            .. Of($"{section}:Vatt", [], ["5"]),
            .. Of($"{section}:Retry:Cuont", [], ["5"]),
            .. Of($"{section}:Fixed", [], ["5"]),
        ]),
        .. Of(Level, ["Debug", "Error"], ["Info", "Verbose"]),
    ];

    private readonly ObservedTimeProvider _time = new();
    private readonly Dictionary<string, Change> _stored = new(StringComparer.Ordinal);
    private bool _storesWholeLists;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Applied_means_in_effect_and_rejected_means_harmless(bool wholeLists)
    {
        _storesWholeLists = wholeLists;
        var random = new Random(TestSeed.Value ^ (wholeLists ? 1 : 0));
        var writer = new ConfigurationWriter(Writer, "/config");
        await writer.SetAsync("Name", "shop");
        IHost host = await StartAsync(reports: true);
        HashSet<(RolloutState, bool)> outcomes = [];
        try
        {
            int count = TestScale.Of(quick: 25, middle: 3 * Changes.Length, full: 30 * Changes.Length);
            foreach (Change next in Enumerable.Repeat(Changes, count).SelectMany(all => all.OrderBy(_ => random.Next())).Take(count))
            {
                if (await ChangeAsync(next) == RolloutState.Applied)
                    continue;

                // Other changes and deployments can happen before a rejected value is removed.
                if (random.Next(4) == 0)
                {
                    await ((IAsyncDisposable)host).DisposeAsync();
                    host = await StartAsync(reports: true);
                }

                Change other = Changes[random.Next(Changes.Length)];
                if (other.IsValid)
                    await ChangeAsync(other);
                Assert.Equal(RolloutState.Applied, await ChangeAsync(next with { Value = null }));
            }
        }
        catch (Exception e)
        {
            Assert.Fail($"{TestSeed.Variable}={TestSeed.Value}: {string.Join(", ", _stored.Values.Select(static c => $"{c.Key}={c.Value}"))}\n{e}");
        }
        finally
        {
            host.Dispose();
        }

        Assert.Superset(new HashSet<(RolloutState, bool)> { (RolloutState.Applied, true), (RolloutState.Rejected, false) }, outcomes);

        async Task<RolloutState> ChangeAsync(Change change)
        {
            Dictionary<string, string?> saved = Saved();
            ConfigurationInstance instance = await StoreAsync(writer, change);
            Assert.NotEqual(RolloutState.Unknown, instance.State);
            outcomes.Add((instance.State, change.IsValid));
            if (instance.State == RolloutState.Applied)
                await AssertInEffectAsync(host, instance);
            else
                await AssertHarmlessAsync(host, saved);
            return instance.State;
        }
    }

    private static IEnumerable<Change> Of(string key, string[] valid, string[] doubtful) =>
        [.. valid.Select(value => new Change(key, value, IsValid: true)), .. doubtful.Select(value => new Change(key, value, IsValid: false))];

    /// <summary>Reads every setting as a request would, and checks that each is valid.</summary>
    private static Dictionary<string, string> Request(IHost host)
    {
        using IServiceScope scope = host.Services.CreateScope();
        IServiceProvider services = scope.ServiceProvider;
        ILogger logger = services.GetRequiredService<ILoggerFactory>().CreateLogger("Shop");
        (string, string)[] values = [.. Current<Live>(host).Read(), .. Current<Plain>(host).Read()];
        Assert.Equal(values, services.GetRequiredService<IOptionsSnapshot<Live>>().Value.Read()
            .Concat(services.GetRequiredService<IOptionsSnapshot<Plain>>().Value.Read()));
        return values.Append((Level, Enum.GetValues<LogLevel>().First(logger.IsEnabled).ToString())).ToDictionary(StringComparer.Ordinal);
    }

    private Dictionary<string, string?> StoredKeys() =>
        _stored.Values.SelectMany(static change => change.Keys).Append(new("Name", "shop"))
            .Concat(_stored.Values.Where(change => _storesWholeLists && change.Value is ['[', ..])
                .Select(static list => new KeyValuePair<string, string?>(ConfigurationValues.ListMark + list.Key, null)))
            .ToDictionary(StringComparer.Ordinal);

    private async Task AssertInEffectAsync(IHost host, ConfigurationInstance instance)
    {
        Dictionary<string, string> read = Request(host);
        foreach ((string key, string? value, bool isValid) in _stored.Values)
        {
            bool isWarned = instance.Warnings.Any(warning => $"{warning.Key}:".StartsWith($"{key}:", StringComparison.Ordinal));
            Assert.False(isValid && isWarned, $"{key} is valid, but has a warning.");
            Assert.True(isWarned || value == read.GetValueOrDefault(key), $"{key} has no warning, but reads as '{read.GetValueOrDefault(key)}'.");
        }

        Assert.Equal(StoredKeys(), Saved());
        Assert.Equal(HealthStatus.Healthy, await HealthAsync(host));
    }

    private async Task AssertHarmlessAsync(IHost host, Dictionary<string, string?> saved)
    {
        Assert.Contains(_stored.Values, static change => !change.IsValid);
        Request(host);
        Assert.Equal(HealthStatus.Degraded, await HealthAsync(host));

        using IHost started = await StartAsync(reports: false);
        Request(started);
        Assert.Equal(StoredKeys(), HostConfiguration.FindIn(ConfigurationOf(started)).Single().Values.Entries.ToDictionary(StringComparer.Ordinal));
        Assert.Equal(saved, Saved());
    }

    private async Task<ConfigurationInstance> StoreAsync(ConfigurationWriter writer, Change change)
    {
        _stored[change.Key] = change;
        if (change.Value is null)
            _stored.Remove(change.Key);
        ConfigurationRollout rollout = await ConfigurationRollout.BeginAsync(Writer, "/config");
        await writer.CommitAsync((await writer.ReadAsync()).PlanImport(JsonSerializer.Serialize(StoredKeys()), prune: true));
        Task<IReadOnlyList<ConfigurationInstance>> settled = rollout.WaitAsync(Hang.Limit);
        await _time.AdvanceUntilAsync(settled, StatusReporter.Interval);
        return Assert.Single(await settled);
    }

    private async Task<IHost> StartAsync(bool reports)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.AddConfiguration(builder.Configuration.GetSection("Logging")).AddFakeLogging();
        builder.Configuration.AddInMemoryCollection(
            Sections.SelectMany(static section => new Change($"{section}:Ports", "[81 82 83]", IsValid: true).Keys));
        builder.Services.AddCoordination(Server.ConnectionString).UseTestClock()
            .AddConfiguration("/config", source =>
            {
                (source.FallbackFile, source.ReportStatus) = (Fallback, reports);
                (source.Dependencies.Time, source.ReloadDelay, source.ConnectTimeout) = (_time, TimeSpan.Zero, Hang.Limit);
            })
            .AddLiveOptions<Live>("Live");
        builder.Services.AddOptions<Plain>().BindConfiguration("Plain").ValidateDataAnnotations().ValidateOnStart();
        builder.Configuration.AddInMemoryCollection([new("Live:Region", "us"), new("Plain:Region", "us")]);
        IHost host = builder.Build();
        await host.StartAsync();
        return host;
    }

    public class Settings
    {
        [Range(0, 100)]
        public int Vat { get; set; } = 19;

        public decimal Rate { get; set; }

        public TimeSpan Timeout { get; set; }

        public DayOfWeek Day { get; set; }

        public string Region { get; set; } = "";

        public int Fixed { get; } = 1;

        public IList<int> Ports { get; set; } = [];

        public RetrySettings Retry { get; set; } = new();

        public IEnumerable<(string, string)> Read()
        {
            Assert.InRange(Vat, 0, 100);
            Assert.InRange(Retry.Count, 0, 10);
            (string Key, object Value)[] values =
            [
                ("Vat", Vat), ("Rate", Rate), ("Timeout", Timeout), ("Day", Enum.GetName(Day) ?? "undefined"), ("Region", Region),
                ("Fixed", Fixed), ("Retry:Count", Retry.Count), ("Ports", Ports.Count == 0 ? "" : $"[{string.Join(' ', Ports)}]"),
            ];
            return values.Select(pair => ($"{GetType().Name}:{pair.Key}", Convert.ToString(pair.Value, CultureInfo.InvariantCulture)!));
        }
    }

    public sealed class Live : Settings;

    public sealed class Plain : Settings;

    public sealed class RetrySettings
    {
        [Range(0, 10)]
        public int Count { get; set; } = 3;
    }

    /// <param name="Value">A value, a list in brackets, or null to remove the key.</param>
    private sealed record Change(string Key, string? Value, bool IsValid)
    {
        public IEnumerable<KeyValuePair<string, string?>> Keys => Value is ['[', .. var items, ']']
            ? items.Split(' ').Select((item, i) => new KeyValuePair<string, string?>(FormattableString.Invariant($"{Key}:{i}"), item))
            : [new(Key, Value)];
    }
}
