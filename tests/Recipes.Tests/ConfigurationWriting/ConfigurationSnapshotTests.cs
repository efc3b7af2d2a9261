using Coordination.Client;
using Coordination.Recipes.Inspection;
using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes.Tests;

public sealed class ConfigurationSnapshotTests : ConfigurationFixture
{
    private const string ExtraKeys = "/config/" + ConfigurationSnapshot.ExtraKeysName;

    [Fact]
    public async Task If_two_znodes_define_one_key_the_snapshot_lists_both_and_picks_the_same_value_as_the_configuration_provider()
    {
        await WriteAsync("/config/Prices/Vat", "19");
        await WriteAsync("/config/Prices/vat", "21");
        IConfigurationRoot application = await BuildAsync();

        ConfigurationSnapshot snapshot = await ConfigurationSnapshot.ReadAsync(Writer, new());

        Assert.Equal(application["prices:VAT"], snapshot.Values["prices:VAT"]);
        Assert.Equal(["/config/Prices/Vat", "/config/Prices/vat"], snapshot.GetPaths("PRICES:VAT").Select(static path => path.Value));
        Assert.Contains("same key", Assert.Single(snapshot.Warnings), StringComparison.Ordinal);
        Assert.Equal(("A:b", null, null), (snapshot.GetKey("/config/A/b"), snapshot.GetKey("/config"), snapshot.GetKey("/other")));
    }

    [Theory]
    [InlineData("""{"Vat": 19, /* percent */ }""", null)]
    [InlineData("""{"Vat": 190}""", "too high")]
    [InlineData("""{"Vat": }""", "line 1")]
    public void Snapshot_reports_parse_and_validation_errors(string json, string? error)
    {
        var source = new CoordinationConfigurationSource
        {
            Layout = ConfigurationLayout.JsonDocument,
            Validate = static values => _ = values["Vat"] == "19" ? 0 : throw new InvalidOperationException("too high"),
        };

        var snapshot = ConfigurationSnapshot.From(source, [new Znode("/config", System.Text.Encoding.UTF8.GetBytes(json), default)]);

        Assert.Equal(error is null, snapshot.Error is null);
        Assert.Contains(error ?? "", snapshot.Error ?? "", StringComparison.Ordinal);
    }

    [Fact]
    public async Task Configuration_keys_stored_as_JSON_in_the_znode_named_extra_keys_are_loaded_updated_and_removed()
    {
        await WriteAsync("/config/Routes/home", "1");
        await WriteAsync(ExtraKeys, """{"Routes:/api": "2", "Proxy": null}""");
        IConfigurationRoot application = await BuildAsync();
        Assert.Equal(["Proxy=(null)", "Routes:/api=2", "Routes:home=1", "Routes=(null)"], Dump(application));

        await WriteAsync(ExtraKeys, "{");
        await UntilAsync(() => Log.Text().Contains("not valid JSON", StringComparison.Ordinal), "the rejection is logged");
        Assert.Equal("2", application["Routes:/api"]);

        await WriteAsync(ExtraKeys, """{"Routes:/v2": "3"}""");
        await UntilAsync(() => application["Routes:/v2"] == "3", "the update is loaded");
        Assert.Equal(["Routes:/v2=3", "Routes:home=1", "Routes=(null)"], Dump(application));

        await Writer.DeleteAsync(ExtraKeys);
        await UntilAsync(() => application["Routes:/v2"] is null, "the key is removed");
        Assert.Equal(["Routes:home=1", "Routes=(null)"], Dump(application));
    }
}
