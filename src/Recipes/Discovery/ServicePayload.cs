using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Coordination.Recipes;

/// <summary>Represents the application-defined data of a service instance as a JSON value.</summary>
/// <remarks>
/// Java clients deserialize an object as the class named in its <c>@class</c> property. This library treats that name only as a label and
/// never loads a type from it.
/// </remarks>
public sealed class ServicePayload : IEquatable<ServicePayload>
{
    private ServicePayload(string json, string? className)
    {
        Json = json;
        ClassName = className;
    }

    /// <summary>Gets the JSON text, exactly as it was read or will be written.</summary>
    public string Json { get; }

    /// <summary>
    /// Gets the Java class name in the object's <c>@class</c> property, or <see langword="null"/> if the payload has none.
    /// </summary>
    public string? ClassName { get; }

    /// <summary>Creates a payload that Java clients read as a string.</summary>
    /// <param name="text">The text of the payload.</param>
    /// <returns>The payload.</returns>
    public static ServicePayload FromText(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return new(ServiceInstanceJson.Quote(text), null);
    }

    /// <summary>Creates a payload that Java clients read as an object of the specified class.</summary>
    /// <typeparam name="T">The .NET type that corresponds to the Java class.</typeparam>
    /// <param name="value">The object to serialize.</param>
    /// <param name="type">The JSON serialization metadata for the type.</param>
    /// <param name="className">The fully qualified name of the Java class.</param>
    /// <returns>The payload.</returns>
    /// <exception cref="ArgumentException">The value does not serialize to a JSON object.</exception>
    public static ServicePayload FromObject<T>(T value, JsonTypeInfo<T> type, string className)
    {
        ArgumentException.ThrowIfNullOrEmpty(className);
        JsonElement members = JsonSerializer.SerializeToElement(value, type);
        if (members.ValueKind != JsonValueKind.Object)
            throw new ArgumentException("The value must serialize to a JSON object so that it can carry a class name.", nameof(value));
        return new(ServiceInstanceJson.WithClass(members, className), className);
    }

    /// <summary>Deserializes the payload.</summary>
    /// <typeparam name="T">The type to deserialize to.</typeparam>
    /// <param name="type">The JSON serialization metadata for the type.</param>
    /// <returns>The value, or the type's default value if the payload does not match the type or deserialization throws.</returns>
    public T? Read<T>(JsonTypeInfo<T> type)
    {
        ArgumentNullException.ThrowIfNull(type);
        try
        {
            return JsonSerializer.Deserialize(Json, type);
        }
        catch (Exception)
        {
            // The application's constructors, setters and converters can reject a value with any exception type.
            return default;
        }
    }

    /// <summary>Determines whether another payload has the same JSON text.</summary>
    /// <param name="other">The payload to compare with.</param>
    /// <returns><see langword="true"/> if the JSON texts are identical; otherwise, <see langword="false"/>.</returns>
    public bool Equals(ServicePayload? other) => other is not null && string.Equals(Json, other.Json, StringComparison.Ordinal);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as ServicePayload);

    /// <inheritdoc/>
    public override int GetHashCode() => Json.GetHashCode(StringComparison.Ordinal);

    /// <summary>Returns the JSON text.</summary>
    /// <returns>The value of <see cref="Json"/>.</returns>
    public override string ToString() => Json;

    /// <summary>Extracts a value from a payload that is a JSON object.</summary>
    /// <returns> The default if the value is missing, the payload is not an object, or a string has an unpaired surrogate. </returns>
    internal T? Find<T>(Func<JsonElement, T?> inspect)
    {
        if (!Json.StartsWith('{'))
            return default;

        using var document = JsonDocument.Parse(Json);
        try
        {
            return inspect(document.RootElement);
        }
        catch (InvalidOperationException)
        {
            return default;
        }
    }

    internal static ServicePayload? From(JsonElement element) => element.ValueKind switch
    {
        JsonValueKind.Null or JsonValueKind.Undefined => null,
        JsonValueKind.Object when element.TryGetProperty("@class", out JsonElement name) && name.ValueKind == JsonValueKind.String =>
            new(element.GetRawText(), name.GetString()),
        _ => new(element.GetRawText(), null),
    };
}
