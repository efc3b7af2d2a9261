using System.Diagnostics;
using Coordination.Client;
using Coordination.Testing;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>A value that was deleted and created again has its old version. The watch is suspended here, so it cannot reveal that.</summary>
public sealed class RecreatedValueTests : IAsyncLifetime
{
    private const string Path = "/value";

    private readonly FakeFixture _fixture = new();
    private FakeClient _client = null!;
    private SharedValue<string> _value = null!;

    public async ValueTask InitializeAsync()
    {
        var time = new ObservedTimeProvider();
        _client = _fixture.NewClient();
        _client.IsDenied = true;
        var logger = new FakeLogger();
        _value = new(new(_client, logger, RecipeMetrics.Shared, time), Path, new TextFormat(), "seed");
        await RecipeFixture.UntilAsync(() => logger.Collector.Count > 0, "the watch has failed");
        _client.IsDenied = false;
        await _value.SetAsync("first");
    }

    public async ValueTask DisposeAsync()
    {
        await _value.DisposeAsync();
        await _fixture.DisposeAsync();
    }

    [Fact]
    public async Task A_compare_and_set_returns_null_for_the_old_value_and_succeeds_for_the_new_one()
    {
        Versioned<string> read = await _value.GetAsync();
        Recreate();

        Assert.Null(await _value.TrySetAsync(read, "mine"));

        read = await _value.GetAsync();
        Assert.Equal("other", read.Value);
        Assert.NotNull(await _value.TrySetAsync(read, "mine"));
    }

    [Fact]
    public async Task An_update_starts_again_if_the_value_is_replaced_while_its_function_runs()
    {
        Versioned<string> written = await _value.UpdateAsync(current =>
        {
            if (current == "first")
            {
                // Stands for the two round trips that the in-memory tree does not need.
                var elapsed = Stopwatch.StartNew();
                SpinWait.SpinUntil(() => elapsed.ElapsedMilliseconds > 0);
                Recreate();
            }

            return current + "!";
        });

        Assert.Equal("other!", written.Value);
    }

    private void Recreate()
    {
        _fixture.Tree.Delete(Path);
        _fixture.Tree.Create(Path, "other"u8.ToArray(), new(), _client.Session.Id);
    }
}
