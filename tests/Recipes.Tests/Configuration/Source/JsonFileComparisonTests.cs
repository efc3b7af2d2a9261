using System.ComponentModel.DataAnnotations;
using System.Text.Json;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes.Tests;

/// <summary>Applies the same random events to a host with stored configuration and to a host with a JSON file.</summary>
public sealed class JsonFileComparisonTests : HostFixture
{
    private const string Level = "Logging:LogLevel:Shop";
    private static readonly string[] Sections = ["Live", "Checked", "Monitored", "Partner"];

    private readonly Random _random = new(TestSeed.Value);
    private readonly ObservedTimeProvider _time = new();
    private readonly Dictionary<string, string?> _stored = new(StringComparer.Ordinal);
    private readonly List<string> _events = [];

    /// <summary>The key on which setup code times out, like the address of a database that is down.</summary>
    private volatile string? _unreachable;
    private EmbeddedLink _link = null!;
    private IHost? _ours;
    private IHost? _json;
    private bool _isOffline;

    private string JsonFile => Path.Combine(Server.DataDirectory, "appsettings.json");

    [Fact]
    public async Task Host_that_reports_no_rejection_reads_what_a_JSON_file_would_give()
    {
        await using EmbeddedLink link = _link = Server.OpenLink();
        int count = TestScale.Of(quick: 80, middle: 600, full: 10_000);
        int compared = 0;
        try
        {
            await RepairAsync();
            await RestartAsync();
            while (_events.Count < count)
            {
                await NextEventAsync();
                if (_isOffline || !await SettleAsync())
                    continue;

                // A read can itself find an invalid value, so the report counts only after it.
                string[] read = _random.Next(3) == 0 ? [] : Read(_ours!);
                if (!await SettleAsync())
                    continue;

                Assert.Equal(_stored, new(Saved(), StringComparer.Ordinal));
                if (read.Length > 0)
                    Assert.Equal(Read(_json!), read);
                compared++;
            }
        }
        catch (Exception e)
        {
            Assert.Fail($"{TestSeed.Variable}={TestSeed.Value}: {string.Join(", ", _events.TakeLast(30))}\n{e}");
        }
        finally
        {
            link.Restore();
            _ours?.Dispose();
            _json?.Dispose();
        }

        Assert.InRange(compared, count / 20, count);
    }

    private static string[] Read(IHost host)
    {
        using IServiceScope scope = host.Services.CreateScope();
        return [.. Dump(ConfigurationOf(host)), Of<Live>(""), Of<Checked>(""), Of<Monitored>(""), Of<Partner>("acme")];

        string Of<T>(string name)
            where T : Settings
        {
            try
            {
                Settings settings = scope.ServiceProvider.GetRequiredService<IOptionsSnapshot<T>>().Get(name);
                return $"{typeof(T).Name} {settings.Key} {settings.Vat}";
            }
            catch (Exception e) when (e is OptionsValidationException or InvalidOperationException or TimeoutException)
            {
                return $"{typeof(T).Name} {e.GetType().Name}";
            }
        }
    }

    private Task NextEventAsync()
    {
        string section = Sections[_random.Next(Sections.Length)];
        string unique = FormattableString.Invariant($"v{_events.Count}");
        return _random.Next(_isOffline ? -8 : 0, 20) switch
        {
            < 1 => SwitchLinkAsync(),
            < 4 => StoreAsync($"{section}:Key", unique),
            < 5 => StoreAsync($"{section}:Vat", Pick("7", "21", null)),
            < 6 => StoreAsync("Db", Pick(unique, null)),
            < 8 => StoreAsync($"{section}:Vat", Pick("21%", "101")),
            < 10 => StoreAsync($"{section}:Key", null),
            < 11 => StoreAsync(Level, Pick("Debug", "Dbug", null)),
            < 13 => StoreAsync($"{section}:Key", _unreachable = unique),
            < 16 => RestartAsync(),
            _ => RepairAsync(),
        };

        string? Pick(params string?[] values) => values[_random.Next(values.Length)];
    }

    private async Task SwitchLinkAsync()
    {
        _events.Add((_isOffline = !_isOffline) ? "outage" : "reconnect");
        if (_isOffline)
            await _link.RefuseAsync();
        else
            _link.Restore();
    }

    private Task RepairAsync()
    {
        _unreachable = null;
        foreach (string section in Sections)
            (_stored[$"{section}:Key"], _stored[$"{section}:Vat"]) = (_stored.GetValueOrDefault($"{section}:Key", $"r{_events.Count}"), "19");
        return StoreAsync(Level, "Error", "repair");
    }

    private async Task StoreAsync(string key, string? value, string? name = null)
    {
        _events.Add(name ?? $"{key}={value}{(value is not null && value == _unreachable ? " (unreachable)" : "")}");
        _stored[key] = value;
        if (value is null)
            _stored.Remove(key);
        string json = JsonSerializer.Serialize(_stored);
        await WriteAsync("/config", json);
        await File.WriteAllTextAsync(JsonFile, json);

        // A monitor throws invalid options into the reload.
        if (_json is not null)
            Assert.True(Record.Exception(ConfigurationOf(_json).Reload) is null or AggregateException);
    }

    /// <summary>A host can fail to start with the stored values. It then starts once they are repaired.</summary>
    private async Task RestartAsync()
    {
        _events.Add("restart");
        if (await Record.ExceptionAsync(async () => await StartAsync()) is null)
            return;

        if (_isOffline)
            await SwitchLinkAsync();
        await RepairAsync();
        await StartAsync();
    }

    private async Task StartAsync()
    {
        if (_ours is IAsyncDisposable running)
            await running.DisposeAsync();
        _json?.Dispose();

        // This host is not started, because nothing would keep it alive through an invalid value.
        HostApplicationBuilder plain = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = "shop" });
        plain.Configuration.AddJsonFile(JsonFile);
        plain.Services.AddOptions<Live>().BindConfiguration("Live").ValidateDataAnnotations();
        _json = WithOptions(plain).Build();

        HostApplicationBuilder builder = NewBuilder(_link.ConnectionString, "/config", static builder => builder.AddLiveOptions<Live>("Live"), source =>
        {
            (source.FallbackFile, source.Layout, source.ReloadDelay, source.ReportStatus) = (Fallback, ConfigurationLayout.JsonDocument, TimeSpan.Zero, false);
            (source.Dependencies.Time, source.ConnectTimeout) = _isOffline ? (TimeProvider.System, TimeSpan.FromMilliseconds(1)) : (_time, Hang.Limit);
        });
        builder.Logging.AddConfiguration(builder.Configuration.GetSection("Logging"));
        _ours = WithOptions(builder).Build();
        await _ours.StartAsync();
        _ = Record.Exception(() => Current<Monitored>(_ours));
    }

    private HostApplicationBuilder WithOptions(HostApplicationBuilder builder)
    {
        builder.Services.AddOptions<Live>().PostConfigure(Connect);
        builder.Services.AddOptions<Checked>().BindConfiguration("Checked").PostConfigure(Connect).ValidateDataAnnotations().ValidateOnStart();
        builder.Services.AddOptions<Monitored>().BindConfiguration("Monitored").PostConfigure(Connect).ValidateDataAnnotations();
        builder.Services.AddOptions<Partner>("acme").BindConfiguration("Partner").PostConfigure(Connect).ValidateDataAnnotations();
        return builder;

        void Connect(Settings settings) => _ = settings.Key is { } key && key == _unreachable ? throw new TimeoutException() : 0;
    }

    /// <returns>Whether the host reports no rejection.</returns>
    private async Task<bool> SettleAsync()
    {
        CoordinationConfigurationProvider provider = HostConfiguration.FindIn(ConfigurationOf(_ours!)).Single();
        await UntilAsync(
            () => !provider.IsStale && !provider.Values.KeysThatDiffer(ConfigurationValues.From(_stored)).Any(), "the host has the stored values");

        // The first run can be overtaken by a result that it caused itself.
        await Task.Run(provider.Review);
        await Task.Run(provider.Review);
        return await HealthAsync(_ours!) == HealthStatus.Healthy;
    }

    public abstract class Settings
    {
        [Required]
        public string? Key { get; set; }

        [Range(0, 100)]
        public int Vat { get; set; }
    }

    public sealed class Live : Settings;

    public sealed class Checked : Settings;

    public sealed class Monitored : Settings;

    public sealed class Partner : Settings;
}
