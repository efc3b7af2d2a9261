using System.Text;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes.Tests;

/// <summary>Caches a znode, its children and its subtree. Each cache must reach the server's state, whichever events it misses.</summary>
internal sealed class CacheScenario : Scenario
{
    private const int Changes = 3;
    private static readonly CreateOptions Parents = new() { CreateParents = true };

    public override async Task RunWorkloadAsync(ScenarioContext context, CancellationToken cancellationToken)
    {
        ZnodePath top = context.Root / "top";
        ZnodePath[] branch = [top, top / "child", top / "child" / "leaf"];
        await using IZnodeCache node = context.Client.CreateCache(top, CacheScope.Node);
        await using IZnodeCache children = context.Client.CreateCache(top, CacheScope.Children);
        await using IZnodeCache tree = context.Client.CreateCache(top, CacheScope.Tree);
        for (int i = 1; i <= Changes; i++)
        {
            byte[] data = Encoding.UTF8.GetBytes($"{i}");
            await ReplaceAsync(context.Others, branch, data);
            await UntilShownAsync(node, branch[..1], data, cancellationToken);
            await UntilShownAsync(children, branch[..2], data, cancellationToken);
            await UntilShownAsync(tree, branch, data, cancellationToken);
        }
    }

    public override Task CheckAsync(ScenarioContext context) => Task.CompletedTask;

    /// <summary>Deletes and recreates all znodes under the same names, which a cache must detect even across a disconnect.</summary>
    private static async Task ReplaceAsync(ICoordinationClient client, ZnodePath[] branch, byte[] data)
    {
        for (int i = branch.Length - 1; i >= 0; i--)
            await client.DeleteAsync(branch[i]);
        foreach (ZnodePath path in branch)
            await client.CreateAsync(path, data, Parents);
    }

    private static async Task UntilShownAsync(IZnodeCache cache, ZnodePath[] paths, byte[] data, CancellationToken cancellationToken)
    {
        await foreach (ZnodeCacheView view in cache.WatchAsync(cancellationToken))
        {
            bool isWhole = view.Znodes.Keys.SequenceEqual(paths) && view.Znodes.Values.All(znode => znode.Data.Span.SequenceEqual(data));
            if (isWhole && view.Freshness != Freshness.Suspended)
                return;
        }

        Assert.Fail($"The cache of {cache.Root} has ended.");
    }
}

/// <summary>Picks instances of a service while they register and deregister one after another.</summary>
internal sealed class PickerScenario : Scenario
{
    private const int Instances = 3;

    public override async Task RunWorkloadAsync(ScenarioContext context, CancellationToken cancellationToken)
    {
        using IServicePicker picker = context.Client.CreateServiceDirectory(context.Root).CreatePicker("stock");
        for (int port = 1; port <= Instances; port++)
        {
            await using IServiceRegistration registration = context.Others.RegisterService(
                new() { Name = "stock", Id = $"{port}", Address = "10.0.0.1", Port = port }, context.Root);
            while ((await picker.PickAsync(cancellationToken: cancellationToken)).Port != port)
                await Task.Delay(1, cancellationToken);
        }

        await RecipeFixture.UntilAsync(() => IsEmpty(), "no instance remains");

        bool IsEmpty()
        {
            try
            {
                return picker.Pick() is null;
            }
            catch (ConnectionUnavailableException)
            {
                // The fault has cut the connection, so the picker does not have a current instance list yet.
                return false;
            }
        }
    }

    public override Task CheckAsync(ScenarioContext context) => RecipeFixture.UntilChildrenAsync(context.Others, $"{context.Root}/stock", 0);
}

/// <summary>Loads configuration from znodes, and reloads it while another client changes it.</summary>
internal sealed class ConfigurationScenario : Scenario
{
    private const int Changes = 3;

    private IConfigurationRoot? _settings;

    public override async Task PrepareAsync(ScenarioContext context)
    {
        foreach (string name in (string[])["low", "high"])
            await context.Others.CreateAsync(context.Root / "settings" / name, "0"u8.ToArray(), new() { CreateParents = true });
    }

    public override async Task RunWorkloadAsync(ScenarioContext context, CancellationToken cancellationToken)
    {
        var source = new CoordinationConfigurationSource
        {
            Root = $"{context.Root}/settings",
            ReloadDelay = TimeSpan.FromMilliseconds(1),
            ConnectTimeout = Hang.Limit,
            Dependencies = { ClientFactory = _ => context.Client },
        };
        IConfigurationRoot settings = await OnOwnThreadAsync(() => new ConfigurationBuilder().Add(source).Build());
        _settings = settings;
        Assert.Equal(("0", "0"), (settings["low"], settings["high"]));
        for (int i = 1; i <= Changes; i++)
        {
            string value = $"{i}";
            byte[] data = Encoding.UTF8.GetBytes(value);
            await context.Others.BeginTransaction()
                .Set(context.Root / "settings" / "low", data)
                .Set(context.Root / "settings" / "high", data)
                .TryCommitAsync(cancellationToken);
            await RecipeFixture.UntilAsync(
                () => Task.FromResult(settings["low"] == value && settings["high"] == value), $"the settings reflect change {i}");
        }
    }

    public override Task CheckAsync(ScenarioContext context)
    {
        // Dispose the configuration last, because its source closes the client that the rest of the scenario uses.
        ((IDisposable)_settings!).Dispose();
        return Task.CompletedTask;
    }
}
