using System.Buffers;
using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli;

/// <summary>
/// Writes the tool's records and anonymous types as JSON. <see cref="JsonSerializer"/> needs generated code for each type under Native AOT,
/// and its generator does not support anonymous types.
/// </summary>
internal static class JsonText
{
    private static readonly ConditionalWeakTable<Type, Member[]> Members = [];

    /// <summary>Returns JSON without a final line break. Property names are in camel case unless <paramref name="keepsNames"/> is set.</summary>
    public static string Format(object? value, bool isIndented = false, bool keepsNames = false)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(bytes, new() { Indented = isIndented, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }))
            Write(writer, value, keepsNames);
        return Encoding.UTF8.GetString(bytes.WrittenSpan);
    }

    private static void Write(Utf8JsonWriter writer, object? value, bool keepsNames)
    {
        if (TryWriteSimple(writer, value))
            return;

        if (value is IEnumerable items and not IDictionary)
        {
            writer.WriteStartArray();
            foreach (object? item in items)
                Write(writer, item, keepsNames);
            writer.WriteEndArray();
            return;
        }

        writer.WriteStartObject();
        foreach ((string name, object? content) in value is IDictionary entries ? EntriesOf(entries) : PropertiesOf(value, keepsNames))
        {
            writer.WritePropertyName(name);
            Write(writer, content, keepsNames);
        }

        writer.WriteEndObject();
    }

    private static bool TryWriteSimple(Utf8JsonWriter writer, [NotNullWhen(false)] object? value)
    {
        switch (value)
        {
            case null:
                writer.WriteNullValue();
                return true;
            case string or ZnodePath or Uri or Enum or Guid or TimeSpan:
                writer.WriteStringValue(value switch
                {
                    Uri uri => uri.OriginalString,
                    Enum => string.Join(", ", $"{value}".Split(", ").Select(JsonNamingPolicy.CamelCase.ConvertName)),
                    _ => value.ToString(),
                });
                return true;
            case bool flag:
                writer.WriteBooleanValue(flag);
                return true;
            case int or long or uint or ulong or short or ushort or byte or decimal:
                writer.WriteNumberValue(Convert.ToDecimal(value, CultureInfo.InvariantCulture));
                return true;
            case double number:
                writer.WriteNumberValue(number);
                return true;
            case DateTimeOffset time:
                writer.WriteStringValue(time);
                return true;
            case DateTime time:
                writer.WriteStringValue(time);
                return true;
            case JsonElement element:
                element.WriteTo(writer);
                return true;
            case JsonNode node:
                node.WriteTo(writer);
                return true;
            default:
                return false;
        }
    }

    private static IEnumerable<(string, object?)> EntriesOf(IDictionary entries)
    {
        for (IDictionaryEnumerator entry = entries.GetEnumerator(); entry.MoveNext();)
            yield return ($"{entry.Key}", entry.Value);
    }

    private static IEnumerable<(string, object?)> PropertiesOf(object value, bool keepsNames)
    {
        foreach (Member member in Members.GetValue(value.GetType(), MembersOf))
        {
            object? content = member.Property.GetValue(value);
            if (content is not null || member.Ignore != JsonIgnoreCondition.WhenWritingNull)
                yield return (keepsNames ? member.Property.Name : member.Name, content);
        }
    }

    // Native AOT may trim the properties of a type from another assembly, and the value would then be written as {}. Reject such types in
    // every build, so that ordinary tests catch the mistake.
    [DynamicDependency(DynamicallyAccessedMemberTypes.PublicProperties, typeof(ConfigurationKeyChange))]
    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "The project file keeps all of this assembly's types.")]
    private static Member[] MembersOf(Type type) => type.Assembly != typeof(JsonText).Assembly && type != typeof(ConfigurationKeyChange)
        ? throw new NotSupportedException($"Cannot write {type} as JSON. Copy its properties to an anonymous type.")
        : [.. type.GetProperties(BindingFlags.Public | BindingFlags.Instance)
            .OrderBy(static property => property.GetCustomAttribute<JsonPropertyOrderAttribute>()?.Order ?? 0)
            .Select(static property => new Member(
                property, JsonNamingPolicy.CamelCase.ConvertName(property.Name), property.GetCustomAttribute<JsonIgnoreAttribute>()?.Condition))
            .Where(static member => member.Ignore != JsonIgnoreCondition.Always)];

    private sealed record Member(PropertyInfo Property, string Name, JsonIgnoreCondition? Ignore);
}
