using System.Text;
using Coordination.Client;
using Coordination.Recipes.Inspection;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

public sealed class ConfigurationPlanTests
{
    [Theory]
    [InlineData("{\n  // VAT\n  \"a\": 1, // percent\n  \"b\": true\n}", "A", "2", "{\n  // VAT\n  \"a\": 2, // percent\n  \"b\": true\n}")]
    [InlineData("{\r\n\t\"a\": \"1\" // c\r\n}", "b:0", "é", "{\r\n\t\"a\": \"1\", // c\r\n\t\"b\": {\r\n\t  \"0\": \"é\"\r\n\t}\r\n}")]
    [InlineData("""{"a": "1"}""", "a", "2", """{"a": "2"}""")]
    [InlineData("""{"a": true}""", "a", "false", """{"a": false}""")]
    [InlineData("""{"a": false}""", "a", "TRUE", """{"a": true}""")]
    [InlineData("""{"a": 1}""", "b", "true", """{"a": 1, "b": true}""")]
    [InlineData("""{"a": "false"}""", "a", "true", """{"a": "true"}""")]
    [InlineData("""{"a": true}""", "a", " false", """{"a": " false"}""")]
    [InlineData("""{"a": [1, 2,]}""", "a:2", "007", """{"a": [1, 2, "007"]}""")]
    [InlineData("""{"a": [1]}""", "a:5", "True", "{\"a\": {\"0\": 1, \"5\": true}, \"$lists\": {\n    \"a\": null\n  }}")]
    [InlineData("""{"a:b": 1 /* , } */}""", "a:b", "x", """{"a:b": "x" /* , } */}""")]
    [InlineData("""{"a": {"b": 1}}""", "a", "x", """{"a": "x","a:b": 1}""")]
    public void Editing_one_key_preserves_the_rest_of_a_JSON_document(string before, string key, string value, string after)
    {
        StoredConfiguration layer = LayerOf(ConfigurationLayout.JsonDocument, [new("/config", Encoding.UTF8.GetBytes(before), default)]);

        Assert.Equal(after, Encoding.UTF8.GetString(layer.PlanSet(key, value).After.Znodes[0].Data.Span));
    }

    [Theory]
    [InlineData(ConfigurationLayout.KeyPerZnode)]
    [InlineData(ConfigurationLayout.JsonDocument)]
    [InlineData(ConfigurationLayout.SpringCloud)]
    public void Random_edits_are_read_back_and_change_no_unrelated_keys(ConfigurationLayout layout)
    {
        string[] names = ["a", "A", "b", "0", "1", "2", "a.b", "/", "", "extra-keys"];
        string?[] values = [null, "", "1", "-0", "1.50", "True", "true", "\"//", "\ufeff"];
        var random = new Random(1);
        StoredConfiguration layer = LayerOf(layout, []);
        for (int step = 0; step < 400; step++)
        {
            string key = string.Join(':', random.GetItems(names, random.Next(1, 4)));
            string? value = values[random.Next(values.Length)];
            bool removes = random.Next(3) == 0;
            IReadOnlyDictionary<string, string?> before = layer.Snapshot.Values;

            layer = LayerOf(layout, [.. (removes ? layer.PlanRemove(key) : layer.PlanSet(key, value)).After.Znodes]);

            bool isBoolean = layout == ConfigurationLayout.JsonDocument && value is "true" && before.GetValueOrDefault(key) is null or "True";
            Assert.Empty(layer.Snapshot.Warnings);
            Assert.Equal((!removes, removes ? null : isBoolean ? "True" : value), (layer.Snapshot.Values.TryGetValue(key, out string? stored), stored));
            Assert.All(ConfigurationKeyChange.Between(before, layer.Snapshot.Values), change => Assert.True(
                removes ? KeySections.IsAtOrUnder(change.Key, key)
                    : KeySections.IsAtOrUnder(key, change.Key) && (change.Key.Length == key.Length || string.IsNullOrEmpty(change.OldValue)),
                $"Step {step} on '{key}' also changed '{change.Key}'."));
        }
    }

    private static StoredConfiguration LayerOf(ConfigurationLayout layout, Znode[] znodes)
    {
        var source = new CoordinationConfigurationSource { Layout = layout };
        return new(source, ConfigurationSnapshot.From(source, znodes), new HistoryHead("/history"));
    }
}
