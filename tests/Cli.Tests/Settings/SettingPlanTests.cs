using System.Text;
using Coordination.Cli.Settings;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Tests.Settings;

public sealed class SettingPlanTests
{
    [Theory]
    [InlineData("{\n  // VAT\n  \"a\": 1, // percent\n  \"b\": true\n}", "A", "2", "{\n  // VAT\n  \"a\": 2, // percent\n  \"b\": true\n}")]
    [InlineData("{\r\n\t\"a\": \"1\" // c\r\n}", "b:0", "é", "{\r\n\t\"a\": \"1\", // c\r\n\t\"b\": [\r\n\t  \"é\"\r\n\t]\r\n}")]
    [InlineData("""{"a": "1"}""", "a", "2", """{"a": "2"}""")]
    [InlineData("""{"a": [1, 2,]}""", "a:2", "007", """{"a": [1, 2, "007"]}""")]
    [InlineData("""{"a": [1]}""", "a:5", "True", """{"a": {"0": 1, "5": true}}""")]
    [InlineData("""{"a:b": 1 /* , } */}""", "a:b", "x", """{"a:b": "x" /* , } */}""")]
    [InlineData("""{"a": {"b": 1}}""", "a", "x", """{"a": "x","a:b": 1}""")]
    public void Edit_of_a_document_keeps_everything_else(string before, string key, string value, string after)
    {
        SettingLayer layer = LayerOf(ConfigurationLayout.JsonDocument, [new("/config", Encoding.UTF8.GetBytes(before), default)]);

        Assert.Equal(after, Encoding.UTF8.GetString(layer.Set(key, value).Desired!["/config"].Span));
    }

    [Theory]
    [InlineData(ConfigurationLayout.KeyPerZnode)]
    [InlineData(ConfigurationLayout.JsonDocument)]
    [InlineData(ConfigurationLayout.SpringCloud)]
    public void Any_sequence_of_edits_is_read_back_as_it_was_made(ConfigurationLayout layout)
    {
        string[] names = ["a", "A", "b", "0", "1", "2", "a.b", "/", "", "extra-keys"];
        string?[] values = [null, "", "1", "-0", "1.50", "True", "true", "\"//", "\ufeff"];
        var random = new Random(1);
        SettingLayer layer = LayerOf(layout, []);
        for (int step = 0; step < 400; step++)
        {
            string key = string.Join(':', random.GetItems(names, random.Next(1, 4)));
            string? value = values[random.Next(values.Length)];
            bool removes = random.Next(3) == 0;
            IReadOnlyDictionary<string, string?> before = layer.Keys.Values;

            if ((removes ? layer.Remove(key) : layer.Set(key, value)).Desired is { } desired)
                layer = LayerOf(layout, [.. desired.Select(static pair => new Znode(pair.Key, pair.Value, default))]);

            Assert.Empty(layer.Keys.Warnings);
            Assert.Equal((!removes, removes ? null : value), (layer.Keys.Values.TryGetValue(key, out string? stored), stored));
            Assert.All(KeyChange.Between(before, layer.Keys.Values), change => Assert.True(
                removes ? SettingKeys.IsAtOrUnder(change.Key, key)
                    : SettingKeys.IsAtOrUnder(key, change.Key) && (change.Key.Length == key.Length || string.IsNullOrEmpty(change.OldValue)),
                $"Step {step} on '{key}' also changed '{change.Key}'."));
        }
    }

    private static SettingLayer LayerOf(ConfigurationLayout layout, Znode[] znodes)
    {
        var source = new CoordinationConfigurationSource { Layout = layout };
        var keys = ConfigurationSnapshot.From(source, znodes);
        return new(source, keys.Roots[^1], keys, znodes.ToDictionary(static znode => znode.Path));
    }
}
