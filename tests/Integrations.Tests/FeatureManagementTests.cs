using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.FeatureManagement;

namespace Coordination.Integrations.Tests;

/// <summary>Checks the flag and the filter of docs/integrations/feature-management.md.</summary>
public sealed class FeatureManagementTests(ServerFixture fixture) : IClassFixture<ServerFixture>
{
    [Fact]
    public async Task Feature_flags_and_their_filters_are_reloaded_while_the_application_runs()
    {
        const string flag = "/config/shop/FeatureManagement/NewCheckout";
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = Environments.Development });
        builder.Services.AddCoordination(ServerFixture.Options(fixture.Server.ConnectionString)).UseTestClock()
            .AddConfiguration("/config/shop", static source => source.ConnectTimeout = Hang.Limit);
        builder.Services.AddFeatureManagement();
        using IHost host = builder.Build();
        IVariantFeatureManager features = host.Services.GetRequiredService<IVariantFeatureManager>();
        await using CoordinationClient client = ServerFixture.Connect(fixture.Server.ConnectionString);
        Assert.False(await features.IsEnabledAsync("NewCheckout"));

        await client.CreateOrSetAsync(flag, "true");
        await BecomesAsync(true);
        await client.CreateOrSetAsync(flag, "false");
        await BecomesAsync(false);

        await client.DeleteAsync(flag);
        await client.CreateOrSetAsync($"{flag}/EnabledFor/0/Parameters/Value", "100");
        await client.CreateOrSetAsync($"{flag}/EnabledFor/0/Name", "Percentage");
        await BecomesAsync(true);
        await client.CreateOrSetAsync($"{flag}/EnabledFor/0/Parameters/Value", "0");
        await BecomesAsync(false);

        // An entry in feature_flags overrides the flag above, whichever way.
        const string entry = "/config/shop/feature_management/feature_flags/0";
        await client.CreateOrSetAsync($"{entry}/enabled", "true");
        await client.CreateOrSetAsync($"{entry}/id", "NewCheckout");
        await BecomesAsync(true);
        await client.CreateOrSetAsync($"{flag}/EnabledFor/0/Parameters/Value", "100");
        await client.CreateOrSetAsync($"{entry}/enabled", "false");
        await BecomesAsync(false);

        Task BecomesAsync(bool enabled) => Eventually.HoldsAsync(
            async () => await features.IsEnabledAsync("NewCheckout") == enabled, () => $"the flag is not {enabled}");
    }

    [Theory]
    [InlineData("Beta", "true", false)]
    [InlineData("Beta", "true", true)]
    [InlineData("Beta:EnabledFor", "true", false)]
    [InlineData("Beta:EnabledFor:0:Name", "AlwaysOn", false)]
    public async Task A_stored_flag_wins_over_a_local_one_until_it_is_removed(string localKey, string localValue, bool mergesBySource)
    {
        string root = $"/{Guid.NewGuid():N}";
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = Environments.Development });
        builder.Configuration.AddInMemoryCollection([new($"FeatureManagement:{localKey}", localValue)]);
        builder.Services.AddCoordination(ServerFixture.Options(fixture.Server.ConnectionString)).UseTestClock()
            .AddConfiguration(root, static source => source.ConnectTimeout = Hang.Limit);
        builder.Services.Configure<ConfigurationFeatureDefinitionProviderOptions>(options => options.CustomConfigurationMergingEnabled = mergesBySource);
        builder.Services.AddFeatureManagement();
        using IHost host = builder.Build();
        IVariantFeatureManager features = host.Services.GetRequiredService<IVariantFeatureManager>();
        await using CoordinationClient client = ServerFixture.Connect(fixture.Server.ConnectionString);
        var writer = new ConfigurationWriter(client, root);

        foreach (string flag in (string[])["""{"EnabledFor":[{"Name":"Percentage","Parameters":{"Value":0}}]}""", "false", """{"EnabledFor":false}"""])
        {
            Assert.False(await IsEnabledAfterAsync(() => writer.ImportAsync($$$"""{"FeatureManagement":{"Beta":{{{flag}}} }}""")), flag);
            Assert.True(await IsEnabledAfterAsync(() => writer.RemoveAsync("FeatureManagement")), flag);
        }

        async Task<bool> IsEnabledAfterAsync(Func<Task> change)
        {
            ConfigurationRollout rollout = await ConfigurationRollout.BeginAsync(client, root);
            await change();
            Assert.Equal(RolloutState.Applied, Assert.Single(await rollout.WaitAsync(Hang.Limit)).State);
            return await features.IsEnabledAsync("Beta");
        }
    }
}
